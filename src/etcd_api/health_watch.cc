#include "src/etcd_api/health_watch.h"

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <string_view>
#include <utility>

namespace quorate::etcd_api {
namespace {

constexpr std::chrono::seconds kHealthWatchInterval{1};

class HealthWatch final : public Call::Listener, public std::enable_shared_from_this<HealthWatch> {
 public:
  HealthWatch(ExchangePtr exchange, ServingCheck check)
      : exchange_(std::move(exchange)), check_(std::move(check)), timer_(exchange_->node.loop) {}

  // The protocol keeps the call open for an unknown service too.
  void OnMessage(std::string_view message) override {
    if (std::exchange(started_, true)) return;
    pb::HealthCheckRequest request;
    if (!request.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
      return exchange_->Fail(MalformedRequestStatus());
    }
    request.service().empty() ? Poll() : Report(pb::HealthCheckResponse::SERVICE_UNKNOWN);
  }
  void OnEndOfRequests() override {
    if (!started_) OnMessage({});
  }

 private:
  void Poll() {
    check_([weak = weak_from_this()](bool serving) {
      if (const auto self = weak.lock()) self->OnChecked(serving);
    });
  }

  void OnChecked(bool serving) {
    Report(serving ? pb::HealthCheckResponse::SERVING : pb::HealthCheckResponse::NOT_SERVING);
    timer_.expires_after(kHealthWatchInterval);
    timer_.async_wait([weak = weak_from_this()](const boost::system::error_code& error) {
      const auto self = weak.lock();
      if (!error && self != nullptr && !self->exchange_->call->ended()) self->Poll();
    });
  }

  // A client that does not read gets the latest status once it does.
  void Report(pb::HealthCheckResponse::ServingStatus status) {
    const bool is_first = sent_.status() == pb::HealthCheckResponse::UNKNOWN;
    if (status == sent_.status() || (!is_first && !exchange_->call->writable())) return;
    sent_.set_status(status);
    exchange_->call->Send({sent_.SerializeAsString()});
  }

  const ExchangePtr exchange_;
  const ServingCheck check_;
  boost::asio::steady_timer timer_;
  bool started_ = false;
  pb::HealthCheckResponse sent_;
};

}  // namespace

std::shared_ptr<Call::Listener> StartHealthWatch(ExchangePtr exchange, ServingCheck check) {
  return std::make_shared<HealthWatch>(std::move(exchange), std::move(check));
}

}  // namespace quorate::etcd_api
