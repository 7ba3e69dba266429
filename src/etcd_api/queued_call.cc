#include "src/etcd_api/queued_call.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "src/etcd_api/call_plan.h"

namespace quorate::etcd_api {
namespace {

class QueuedCall final : public Call::Listener, public std::enable_shared_from_this<QueuedCall> {
 public:
  QueuedCall(const Method& method, std::shared_ptr<Exchange> exchange, const http_api::Lanes& lanes)
      : method_(method), exchange_(std::move(exchange)), lanes_(lanes) {}

  void OnMessage(std::string_view message) override {
    if (std::exchange(received_, true)) return;
    const auto plan = PlanRequest(method_.name, message);
    if (!plan) return exchange_->Fail(plan.error());
    exchange_->request_copies = memory::Charge(exchange_->call->memory());
    if (!exchange_->request_copies.TryResize(plan->memory_bytes)) {
      return exchange_->Fail(NoMemoryStatus());
    }
    lane_ = plan->lane;
    http_api::FairQueue* const queue = lanes_.queue(lane_);
    if (queue == nullptr) return Start({}, message);
    const HttpRequest& request = exchange_->call->request();
    if (auto turn = queue->TryStart(request.sender(), plan->demand)) {
      return Start(*std::move(turn), message);
    }
    waiting_request_ = message;
    queue->Wait(
        request.sender(), plan->demand, Call::Clock::now() + exchange_->Timeout(),
        [self = shared_from_this()](std::optional<Turn> turn) { self->OnTurn(std::move(turn)); });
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
  using Turn = http_api::FairQueue::Turn;

  void OnTurn(std::optional<Turn> turn) {
    if (exchange_->call->ended()) return;
    if (turn) return Start(*std::move(turn), std::exchange(waiting_request_, {}));
    exchange_->Fail(EtcdError(Code::kResourceExhausted, "too many requests",
                              "the call waited too long behind others of its kind. Send fewer at "
                              "once, and read their responses"));
  }

  void Start(Turn turn, std::string_view request) {
    exchange_->turn = std::move(turn);
    exchange_->lane_client = exchange_->user->For(lane_);
    const std::shared_ptr<Listener> service = service_ = method_.start(exchange_);
    service->OnMessage(request);
  }

  const Method& method_;
  const std::shared_ptr<Exchange> exchange_;
  const http_api::Lanes& lanes_;
  bool received_ = false;
  http_api::Lane lane_ = http_api::Lane::kUrgent;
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
