// Client::AsyncWaitForStop().
#include <boost/asio/steady_timer.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>

#include "client/core/core.h"
#include "client/recipes/composed_operation.h"
#include "client/types/errors.h"

namespace quorate {
namespace internal {
namespace {

// It sleeps on a timer that never expires, and each event that ends the wait cancels that timer.
// Only the timer's handler owns the operation, so a token does not keep a coroutine alive.
class StopWaitOperation final : public ComposedOperation<void> {
 public:
  StopWaitOperation(std::weak_ptr<Core> core, std::stop_token token)
      : core_(std::move(core)), token_(std::move(token)) {}

  void UseSlot(const Cancellation& slot) override { cancelled_ = slot.stop_token(); }

 private:
  using StopCallback = std::optional<std::stop_callback<std::function<void()>>>;

  std::shared_ptr<StopWaitOperation> Self() {
    return std::static_pointer_cast<StopWaitOperation>(shared_from_this());
  }

  void Start() override {
    const std::shared_ptr<Core> core = core_.lock();  // The caller has a reference.
    if (core->inherited()) return Finish(std::unexpected(InheritedClientError()));
    core->strand().Post([self = Self(), core] { self->Sleep(*core); });
  }

  void Sleep(const Core& core) {
    timer_.emplace(core.strand().executor(), TimePoint::max());
    timer_->async_wait([self = Self()](const boost::system::error_code& /*cancelled*/) {
      self->Finish(self->Outcome());
    });
    const auto wake = [weak = std::weak_ptr(Self())] {
      if (const auto self = weak.lock()) self->timer_->cancel();
    };
    const auto post_wake = [loop = core.loop_handle(), wake] { loop->Post(wake); };
    on_stop_.emplace(token_, post_wake);
    on_cancel_.emplace(cancelled_, post_wake);
    on_close_.emplace(core.closed_token(), wake);
  }

  Result<void> Outcome() const {
    if (token_.stop_requested()) return {};
    if (!cancelled_.stop_requested()) return std::unexpected(ClosedError());
    return std::unexpected(
        MakeError(ErrorCode::kCancelled, ErrorClass::kFinal, "the wait was cancelled"));
  }

  void Finish(Result<void> result) {
    const CallbackScope scope;  // Other operations complete within the handler of a call.
    Complete(std::move(result));
  }

  const std::weak_ptr<Core> core_;
  const std::stop_token token_;
  std::stop_token cancelled_;
  std::optional<boost::asio::steady_timer> timer_;
  StopCallback on_stop_;
  StopCallback on_cancel_;
  StopCallback on_close_;
};

}  // namespace
}  // namespace internal

internal::ComposedOperationPtr<void> Client::MakeStopWait(std::stop_token stop) const {
  return std::make_shared<internal::StopWaitOperation>(core_, std::move(stop));
}

}  // namespace quorate
