#include "src/etcd_api/watch/invalid_token.h"

#include <string_view>
#include <utility>

#include "src/etcd_api/rpc/request_parts.h"
#include "src/etcd_api/watch/responder.h"

namespace quorate::etcd_api {
namespace {

class WatchRefuser final : public Call::Listener,
                           public std::enable_shared_from_this<WatchRefuser> {
 public:
  WatchRefuser(ExchangePtr exchange, Status status)
      : exchange_(std::move(exchange)), status_(std::move(status)), responder_(exchange_) {}

  void OnMessage(std::string_view message) override {
    pb::WatchRequest request;
    const bool parsed = CountParts("Watch", message) &&
                        request.ParseFromArray(message.data(), static_cast<int>(message.size()));
    if (!parsed || !responder_.ready()) return OnEndOfRequests();
    if (request.has_create_request()) responder_.Refused(watch::kInvalidTokenReason, 0);
  }
  void OnEndOfRequests() override {
    const auto self = shared_from_this();
    exchange_->Fail(status_);
  }

 private:
  const ExchangePtr exchange_;
  const Status status_;
  watch::Responder responder_;
};

}  // namespace

std::shared_ptr<Call::Listener> RefuseWatches(ExchangePtr exchange, Status status) {
  return std::make_shared<WatchRefuser>(std::move(exchange), std::move(status));
}

}  // namespace quorate::etcd_api
