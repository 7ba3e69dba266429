#include "src/server/etcd/etcd_port.h"

#include <boost/asio/post.hpp>
#include <utility>

#include "src/server/util/worker.h"

namespace quorate::server {

EtcdPort::EtcdPort(const ServerOptions& options, const Logger& log, boost::asio::io_context& loop,
                   Metrics& metrics, const memory::Pools& pools)
    : options_(options.etcd),
      loop_(loop),
      metrics_(metrics),
      server_(options_.max_connections, pools, log) {
  node_ = std::make_unique<etcd_api::Node>(etcd_api::Node{.loop = server_.io(),
                                                          .id = options.id,
                                                          .term = [this] { return term_.load(); },
                                                          .client_options = {},
                                                          .serializable = options_.serializable,
                                                          .pools = pools,
                                                          .token_ttl = options_.token_ttl});
  metrics_.etcd = {.max_connections = options_.max_connections};
}

EtcdPort::~EtcdPort() {
  if (stopper_.joinable()) stopper_.join();
  if (running_) server_.Stop();
}

void EtcdPort::SetForwardingCheck(std::function<std::string()> check) {
  node_->forwarding_failure = std::move(check);
}

storage::Status EtcdPort::Start(std::unique_ptr<Listener> listener,
                                const TransportSecurity& security, const Options& client_options,
                                http_api::AccessRules access_rules, std::size_t max_clients) {
  // The port has no other use, so an address that other machines can reach is meant for them.
  access_rules.allow_remote = !listener->bound().address().is_loopback();
  access_rules.host_names.insert(http_api::NormalizeHostName(options_.address.host));
  access_rules.host_names.insert(http_api::NormalizeHostName(options_.advertised.address.host));
  node_->client_options = client_options;
  api_ = std::make_unique<EtcdApi>(*node_, std::move(access_rules), max_clients, counters_);
  metrics_.etcd.calls = counters_;
  storage::Status started = server_.Start(std::move(listener), security, *api_);
  running_ = started.has_value();
  return started;
}

void EtcdPort::StopInBackground(std::function<void()> done) {
  stopper_ = StartThread("etcd-stop", [this, done = std::move(done)] {
    if (running_.exchange(false)) server_.Stop();
    boost::asio::post(loop_, done);
  });
}

// The cluster ID changes once, when the node learns that the cluster is bootstrapped.
void EtcdPort::OnPass(std::uint64_t term, std::uint64_t cluster_id) {
  if (term != term_.load()) term_ = term;
  if (cluster_id == std::exchange(cluster_id_, cluster_id)) return;
  boost::asio::post(server_.io(), [this, cluster_id] { node_->cluster_id = cluster_id; });
}

void EtcdPort::SampleMetrics(boost::asio::io_context& context, std::function<void()> done) {
  if (!running_) {
    boost::asio::post(context, std::move(done));
    return;
  }
  boost::asio::post(server_.io(), [this, &context, done = std::move(done)]() mutable {
    EtcdMetrics sample{options_.max_connections, server_.load(), counters_};
    boost::asio::post(loop_, [this, sample = std::move(sample)] { metrics_.etcd = sample; });
    boost::asio::post(context, std::move(done));
  });
}

}  // namespace quorate::server
