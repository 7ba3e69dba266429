// Collects the counters of the HTTP and etcd ports, which each of their threads keeps for itself.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "src/etcd_api/rpc/call_counters.h"
#include "src/gateway/message/load.h"
#include "src/server/metrics/metrics.h"

namespace quorate::server {

// Event loop thread only.
class GatewaySampler {
 public:
  // A thread that takes longer is not awaited again until it has answered. Its last sample counts
  // meanwhile, so /metrics can report the stall.
  static constexpr std::chrono::seconds kPatience{1};

  GatewaySampler(boost::asio::io_context& loop, Metrics& metrics)
      : loop_(loop), metrics_(metrics) {}

  // Only the thread that runs `io` reads `load` and `calls`. The HTTP port has no `calls`.
  void AddThread(boost::asio::io_context& io, const HttpLoad& load,
                 const etcd_api::CallCounters* calls);
  // The threads of this port are about to end, so their last samples are final.
  void Freeze(memory::Port port);
  // Updates the metrics with samples that are taken after this call, and then calls `done`.
  void Sample(std::function<void()> done);

 private:
  struct Thread {
    boost::asio::io_context* io = nullptr;
    const HttpLoad* load = nullptr;
    const etcd_api::CallCounters* calls = nullptr;
    memory::Port port = memory::Port::kHttp;
    bool is_asked = false;
    bool is_frozen = false;
    HttpLoad sampled_load{};
    etcd_api::CallCounters sampled_calls{};
  };

  void BeginRound();
  void Ask(std::size_t index);
  void EndRound();
  void Publish();

  boost::asio::io_context& loop_;
  Metrics& metrics_;
  boost::asio::steady_timer timer_{loop_};
  std::vector<Thread> threads_;
  std::uint64_t round_ = 0;                     // rises when one ends
  std::size_t awaited_ = 0;                     // threads, in this round
  std::vector<std::function<void()>> current_;  // empty unless a round is running
  std::vector<std::function<void()>> next_;
};

}  // namespace quorate::server
