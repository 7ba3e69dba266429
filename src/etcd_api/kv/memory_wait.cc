#include "src/etcd_api/kv/memory_wait.h"

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <memory>
#include <utility>

namespace quorate::etcd_api::kv {
namespace {

constexpr std::chrono::milliseconds kMemoryPollInterval{50};

void PollMemory(const ExchangePtr& exchange, Call::Clock::time_point deadline,
                std::function<bool()> reserve, std::function<void(bool)> done) {
  auto timer =
      std::make_shared<boost::asio::steady_timer>(exchange->node.loop, kMemoryPollInterval);
  timer->async_wait([exchange, timer, deadline, reserve = std::move(reserve),
                     done = std::move(done)](auto /*error*/) mutable {
    if (exchange->call->ended()) return;
    const bool reserved = reserve();
    if (reserved || Call::Clock::now() + kMemoryPollInterval >= deadline) return done(reserved);
    PollMemory(exchange, deadline, std::move(reserve), std::move(done));
  });
}

}  // namespace

void MemoryWait::Start(const ExchangePtr& exchange, std::function<bool()> reserve,
                       std::function<void(bool)> done) {
  if (!deadline_) deadline_ = Call::Clock::now() + exchange->Timeout();
  PollMemory(exchange, *deadline_, std::move(reserve), std::move(done));
}

}  // namespace quorate::etcd_api::kv
