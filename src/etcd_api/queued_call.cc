#include "src/etcd_api/queued_call.h"

#include <string>
#include <string_view>
#include <utility>

#include "src/etcd_api/call_plan.h"
#include "src/etcd_api/kv/read_level.h"

namespace quorate::etcd_api {
namespace {

class QueuedCall final : public Call::Listener, public std::enable_shared_from_this<QueuedCall> {
 public:
  QueuedCall(const Method& method, std::shared_ptr<Exchange> exchange, const gateway::Lanes& lanes)
      : method_(method), exchange_(std::move(exchange)), lanes_(lanes) {}

  void OnMessage(std::string_view message) override {
    if (std::exchange(received_, true)) return;
    auto plan = PlanRequest(method_.name, message, [this](auto key, auto range_end) {
      return kv::IsRaisedToStrong(*exchange_, key, range_end);
    });
    if (!plan) return exchange_->Fail(plan.error());
    if (exchange_->requested_level) plan->is_strong_read = false;  // it needs its own certificate
    const auto start_later = [this, message] {
      waiting_request_ = message;
      return
          [self = shared_from_this()] { self->Start(std::exchange(self->waiting_request_, {})); };
    };
    if (exchange_->permit.Admit(lanes_, *plan, start_later)) Start(message);
  }
  void OnEndOfRequests() override {
    if (!received_) exchange_->Fail(Status{Code::kInternal, "the call has no request message"});
  }
  void OnWritable() override {
    if (service_ != nullptr) service_->OnWritable();
  }
  void OnCancelled() override {
    exchange_->StopAttempts();
    std::string().swap(waiting_request_);
    exchange_->permit.Cancel();
    if (service_ != nullptr) service_->OnCancelled();
  }

 private:
  void Start(std::string_view request) {
    if (const auto& confirmed = exchange_->permit.confirmed()) {
      exchange_->strong_level = AtLeast(confirmed->position());
    }
    const std::shared_ptr<Listener> service = service_ = method_.start(exchange_);
    service->OnMessage(request);
  }

  const Method& method_;
  const std::shared_ptr<Exchange> exchange_;
  const gateway::Lanes& lanes_;
  bool received_ = false;
  std::string waiting_request_;
  std::shared_ptr<Listener> service_;
};

}  // namespace

std::shared_ptr<Call::Listener> StartInTurn(const Method& method,
                                            std::shared_ptr<Exchange> exchange,
                                            const gateway::Lanes& lanes) {
  return std::make_shared<QueuedCall>(method, std::move(exchange), lanes);
}

}  // namespace quorate::etcd_api
