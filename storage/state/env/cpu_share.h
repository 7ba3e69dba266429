// Limits periodic work to a share of a core, by resting in proportion to its cost.
#pragma once

#include <algorithm>
#include <chrono>

#include "base/cpu_time.h"

namespace quorate::storage {

// Not thread-safe.
class CpuShare {
 public:
  explicit CpuShare(int percent) : percent_(percent) {}

  bool IsResting() const { return Clock::now() < rests_until_; }

  template <typename Work>
  void Run(Work work) {
    const auto started = ThreadCpuTime();
    work();
    rests_until_ = std::max(rests_until_, Clock::now());
    rests_until_ += (ThreadCpuTime() - started) * 100 / percent_;
  }

 private:
  using Clock = std::chrono::steady_clock;

  const int percent_;
  Clock::time_point rests_until_;
};

}  // namespace quorate::storage
