#include "src/etcd_api/queued_call.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "src/etcd_api/call_plan.h"
#include "src/etcd_api/kv/read_level.h"

namespace quorate::etcd_api {
namespace {

class QueuedCall final : public Call::Listener, public std::enable_shared_from_this<QueuedCall> {
 public:
  QueuedCall(const Method& method, std::shared_ptr<Exchange> exchange, const http_api::Lanes& lanes)
      : method_(method), exchange_(std::move(exchange)), lanes_(lanes) {}

  void OnMessage(std::string_view message) override {
    if (std::exchange(received_, true)) return;
    auto plan = PlanRequest(method_.name, message, [this](auto key, auto range_end) {
      return kv::IsRaisedToStrong(*exchange_, key, range_end);
    });
    if (!plan) return exchange_->Fail(plan.error());
    exchange_->request_copies = memory::Charge(exchange_->call->memory());
    if (!exchange_->request_copies.TryResize(plan->memory_bytes)) {
      return exchange_->Fail(NoMemoryStatus());
    }
    if (exchange_->requested_level) plan->is_strong_read = false;  // it needs its own certificate
    const HttpRequest& request = exchange_->call->request();
    if (auto admission = lanes_.TryStart(request.sender(), *plan)) {
      return Start(*std::move(admission), message);
    }
    waiting_request_ = message;
    lanes_.Wait(request.sender(), *plan, Call::Clock::now() + exchange_->Timeout(),
                [self = shared_from_this()](std::optional<Admission> admission) {
                  self->OnTurn(std::move(admission));
                });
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
    if (service_ != nullptr) return service_->OnCancelled();
    exchange_->request_copies = {};
  }

 private:
  using Admission = http_api::Admission;

  void OnTurn(std::optional<Admission> admission) {
    if (exchange_->call->ended()) return;
    if (admission) return Start(*std::move(admission), std::exchange(waiting_request_, {}));
    exchange_->Fail(EtcdError(Code::kResourceExhausted, "too many requests",
                              "the call waited too long behind others of its kind. Send fewer at "
                              "once, and read their responses"));
  }

  void Start(Admission admission, std::string_view request) {
    exchange_->turn = std::move(admission.turn);
    if (admission.confirmed) exchange_->strong_level = AtLeast(admission.confirmed->position());
    exchange_->lane_client = exchange_->user->For(admission.lane);
    const std::shared_ptr<Listener> service = service_ = method_.start(exchange_);
    service->OnMessage(request);
  }

  const Method& method_;
  const std::shared_ptr<Exchange> exchange_;
  const http_api::Lanes& lanes_;
  bool received_ = false;
  std::string waiting_request_;
  std::shared_ptr<Listener> service_;
};

}  // namespace

std::shared_ptr<Call::Listener> StartInTurn(const Method& method,
                                            std::shared_ptr<Exchange> exchange,
                                            const http_api::Lanes& lanes) {
  return std::make_shared<QueuedCall>(method, std::move(exchange), lanes);
}

}  // namespace quorate::etcd_api
