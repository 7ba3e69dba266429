#include "src/etcd_api/watch/service.h"

#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "src/etcd_api/watch/native_source.h"
#include "src/etcd_api/watch/stream.h"

namespace quorate::etcd_api {
namespace watch {
namespace {

constexpr std::chrono::milliseconds kTickInterval{200};
// How long streams may catch up when the node stops. The port closes its connections after 500 ms.
constexpr std::chrono::milliseconds kMaxDrainTime{300};

class Service : public std::enable_shared_from_this<Service> {
 public:
  Service(const Node& node, CallCounters& counters, std::function<bool()> has_lost_leader)
      : bound_(std::min(kLeaderBound, SerializableBound(node).value_or(kLeaderBound))),
        registry_(
            std::make_shared<Registry>(counters.watches, node.shared->Get<Registry::Totals>())),
        has_lost_leader_(std::move(has_lost_leader)),
        timer_(node.loop),
        drain_timer_(node.loop) {}

  std::shared_ptr<Stream> Open(const ExchangePtr& exchange) {
    auto stream = std::make_shared<Stream>(exchange, HubOf(*exchange), registry_);
    if (streams_.empty()) AwaitTick();
    streams_.push_back(stream);
    if (draining_) stream->Stop();
    return stream;
  }

  void Drain() {
    if (std::exchange(draining_, true)) return;
    drain_timer_.expires_after(kMaxDrainTime);
    ForEachStream(&Stream::Drain);
    drain_timer_.async_wait([weak = weak_from_this()](const boost::system::error_code& error) {
      if (const auto self = weak.lock(); self != nullptr && !error)
        self->ForEachStream(&Stream::Stop);
    });
  }

 private:
  // A hub owns its client, so the address of a client is not reused while its hub exists.
  using HubKey = std::pair<const gateway::UserClient*, std::string>;

  std::shared_ptr<Hub> HubOf(const Exchange& exchange) {
    std::weak_ptr<Hub>& known = hubs_[{exchange.user.get(), exchange.keys->prefix()}];
    std::shared_ptr<Hub> hub = known.lock();
    if (hub == nullptr) {
      hub = std::make_shared<Hub>(MakeNativeSource(exchange, bound_), exchange.keys,
                                  exchange.node.pools.clients);
      known = hub;
    }
    return hub;
  }

  // The end of a stream may open another one.
  void ForEachStream(const std::function<void(Stream&)>& visit) {
    for (const std::weak_ptr<Stream>& weak : std::vector(streams_)) {
      if (const auto stream = weak.lock()) visit(*stream);
    }
  }

  void AwaitTick() {
    timer_.expires_after(kTickInterval);
    timer_.async_wait([weak = weak_from_this()](const boost::system::error_code& error) {
      if (const auto self = weak.lock(); self != nullptr && !error) self->OnTick();
    });
  }

  void OnTick() {
    const Clock::time_point now = Clock::now();
    const bool lost_leader = has_lost_leader_();
    ForEachStream([&](Stream& stream) { stream.OnTick(now, lost_leader); });
    std::erase_if(streams_, [](const auto& stream) { return stream.expired(); });
    std::erase_if(hubs_, [](const auto& entry) { return entry.second.expired(); });
    for (const auto& [key, hub] : hubs_) hub.lock()->Prune();
    if (!streams_.empty()) AwaitTick();
  }

  const std::chrono::milliseconds bound_;  // the lowest of any stream
  const std::shared_ptr<Registry> registry_;
  const std::function<bool()> has_lost_leader_;
  std::map<HubKey, std::weak_ptr<Hub>> hubs_;   // owned by their streams
  std::vector<std::weak_ptr<Stream>> streams_;  // owned by their calls
  boost::asio::steady_timer timer_;             // runs while there are streams
  boost::asio::steady_timer drain_timer_;
  bool draining_ = false;
};

}  // namespace
}  // namespace watch

std::function<void()> AddWatchMethods(const Node& node, CallCounters& counters,
                                      std::function<bool()> has_lost_leader, MethodTable& table) {
  auto service = std::make_shared<watch::Service>(node, counters, std::move(has_lost_leader));
  table.Add("/etcdserverpb.Watch/Watch", {Needs::kHistory, [service](const ExchangePtr& exchange) {
                                            return service->Open(exchange);
                                          }});
  return [service] { service->Drain(); };
}

}  // namespace quorate::etcd_api
