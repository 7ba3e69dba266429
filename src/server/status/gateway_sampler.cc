#include "src/server/status/gateway_sampler.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <utility>

namespace quorate::server {
namespace {

void AddLoad(const HttpLoad& load, PortMetrics& sum) {
  sum.max_streams = std::max(sum.max_streams, load.max_streams);
  sum.connections += load.connections;
  sum.requests += load.requests.own();
  sum.streams += load.streams.own();
  sum.body_bytes += load.body_bytes;
  sum.event_bytes += load.event_bytes;
  std::ranges::transform(sum.rejections, load.rejections, sum.rejections.begin(), std::plus());
  sum.stalled_streams += load.stalled_streams;
}

}  // namespace

void GatewaySampler::AddThread(boost::asio::io_context& io, const HttpLoad& load,
                               const etcd_api::CallCounters* calls) {
  const memory::Port port = calls == nullptr ? memory::Port::kHttp : memory::Port::kEtcd;
  threads_.push_back({.io = &io, .load = &load, .calls = calls, .port = port});
}

void GatewaySampler::Freeze(memory::Port port) {
  for (Thread& thread : threads_) thread.is_frozen = thread.is_frozen || thread.port == port;
}

void GatewaySampler::Sample(std::function<void()> done) {
  next_.push_back(std::move(done));
  if (current_.empty()) BeginRound();
}

void GatewaySampler::BeginRound() {
  current_ = std::exchange(next_, {});
  awaited_ = 0;
  for (std::size_t index = 0; index < threads_.size(); ++index) {
    if (!threads_[index].is_asked && !threads_[index].is_frozen) Ask(index);
  }
  timer_.expires_after(awaited_ > 0 ? kPatience : std::chrono::seconds(0));
  timer_.async_wait([this, round = round_](const boost::system::error_code& error) {
    if (!error && round == round_) EndRound();
  });
}

void GatewaySampler::Ask(std::size_t index) {
  Thread& thread = threads_[index];
  thread.is_asked = true;
  ++awaited_;
  const auto store = [this, index, round = round_](HttpLoad load, etcd_api::CallCounters calls) {
    threads_[index].is_asked = false;
    threads_[index].sampled_load = std::move(load);
    threads_[index].sampled_calls = std::move(calls);
    if (round == round_ && --awaited_ == 0) EndRound();
  };
  boost::asio::post(*thread.io, [&loop = loop_, load = thread.load, calls = thread.calls, store] {
    boost::asio::post(loop,
                      [store, load = *load,
                       calls = calls != nullptr ? *calls : etcd_api::CallCounters()]() mutable {
                        store(std::move(load), std::move(calls));
                      });
  });
}

void GatewaySampler::EndRound() {
  ++round_;
  timer_.cancel();
  Publish();
  const std::vector<std::function<void()>> served = std::exchange(current_, {});
  if (!next_.empty()) BeginRound();
  for (const auto& done : served) done();
}

void GatewaySampler::Publish() {
  metrics_.http = {};
  metrics_.etcd = {.max_connections = metrics_.etcd.max_connections};
  for (const Thread& thread : threads_) {
    AddLoad(thread.sampled_load,
            thread.port == memory::Port::kHttp ? metrics_.http : metrics_.etcd.load);
    metrics_.etcd.calls.Add(thread.sampled_calls);
  }
}

}  // namespace quorate::server
