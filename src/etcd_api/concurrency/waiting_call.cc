#include "src/etcd_api/concurrency/waiting_call.h"

#include <chrono>

#include "client/types/errors.h"

namespace quorate::etcd_api::concurrency {

void WaitingCall::OnMessage(std::string_view message) {
  if (std::exchange(received_, true)) return;
  if (Parse(message)) return Start();
  exchange_->Fail(MalformedRequestStatus());
}

void WaitingCall::OnEndOfRequests() {
  if (!received_) exchange_->Fail(Status{Code::kInternal, "the call has no request message"});
}

bool WaitingCall::IsTransient(const Error& error) {
  switch (error.code) {
    case ErrorCode::kClosed:
    case ErrorCode::kCancelled:
      return false;
    case ErrorCode::kCompacted:
    case ErrorCode::kDiverged:
    case ErrorCode::kCursorExpired:
    case ErrorCode::kTooMany:
      return true;
    default:
      return error.error_class != ErrorClass::kFinal && !internal::IsCausedByCorruption(error);
  }
}

void WaitingCall::RetryLater(std::function<void()> step) {
  constexpr std::chrono::milliseconds kRetryDelay{250};
  retry_timer_.expires_after(kRetryDelay);
  retry_timer_.async_wait(
      [self = shared_from_this(), step = std::move(step)](const boost::system::error_code& error) {
        if (!error) step();
      });
}

WatchOptions WaitingCall::WatchFrom(const Token& position) const {
  return WatchOptions().From(position).RequestId(exchange_->request_id).Cancellation(cancellation_);
}

}  // namespace quorate::etcd_api::concurrency
