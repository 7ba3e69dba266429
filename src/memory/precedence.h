// Keeps a stream of smaller replies from starving a larger one.
//
// While the oldest waiter of a thread has precedence, every large holder needs as much room as that
// waiter, so all become eligible together and their turns decide. That much memory may never be
// free. The precedence therefore lapses when the pool stops draining.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "src/memory/pool.h"

namespace quorate::memory {

class Precedence {
 public:
  using Clock = std::chrono::steady_clock;
  // The longest delay that a waiter without prospects causes. Stalled readers get about as long.
  static constexpr std::chrono::seconds kPatience{1};

  Precedence(std::shared_ptr<Pool> pool, Port port) : pool_(std::move(pool)), port_(port) {}
  Precedence(Precedence&&) = delete;
  ~Precedence() { pool_->SetAwaited(this, 0); }

  // The next waiter gets the whole patience.
  void OnGranted() { next_goal_ = SIZE_MAX; }
  // `bytes` is the need of the oldest waiter. Returns when this must be called again at the latest.
  Clock::time_point Update(std::size_t bytes, Clock::time_point now) {
    if (const std::size_t used = pool_->used(); used < next_goal_) {
      next_goal_ = used - std::min(used, kProgressBytes);
      lapses_at_ = now + kPatience;
    }
    const bool holds = now < lapses_at_;
    pool_->SetAwaited(this, holds ? std::min(bytes, pool_->limit(port_) / kMaxIdleDivisor) : 0);
    return holds ? lapses_at_ : Clock::time_point::max();
  }

 private:
  static constexpr std::size_t kProgressBytes = 64 << 10;  // more than small requests fluctuate
  // At most this fraction of the pool stays idle for one waiter, so that others keep running.
  static constexpr std::size_t kMaxIdleDivisor = 4;

  const std::shared_ptr<Pool> pool_;
  const Port port_;
  std::size_t next_goal_ = SIZE_MAX;
  Clock::time_point lapses_at_;
};

}  // namespace quorate::memory
