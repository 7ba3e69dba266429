// The bandwidth of one direction of a link, which all of its connections share.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "tools/proxy/faults.h"

namespace quorate::proxy {

// A connection reads one turn's bytes, reserves the line for them, and reads again shortly before
// they have crossed. Connections therefore alternate, and a backlog stays with its sender.
class Line {
 public:
  // How early the next turn is read, so that a late timer wastes no bandwidth.
  static constexpr std::chrono::milliseconds kReadAhead{20};

  explicit Line(const Faults& faults) : faults_(faults) {}

  // A turn takes 5 ms, or longer if a small message would not fit.
  std::size_t TurnBytes() const {
    constexpr std::uint64_t kTurnsPerSecond = 200;
    constexpr std::uint64_t kSmallMessageBytes = 256;
    const std::uint64_t rate = faults_.bytes_per_second;
    return rate == 0 ? SIZE_MAX
                     : std::max(rate / kTurnsPerSecond, std::min(rate, kSmallMessageBytes));
  }

  // Returns the time at which the bytes have crossed.
  Clock::time_point Reserve(std::size_t bytes) {
    if (faults_.bytes_per_second == 0) return free_at_ = Clock::now();
    const std::chrono::nanoseconds needed(bytes * std::nano::den / faults_.bytes_per_second);
    return free_at_ = std::max(free_at_, Clock::now()) + needed;
  }

 private:
  const Faults& faults_;
  Clock::time_point free_at_;
};

}  // namespace quorate::proxy
