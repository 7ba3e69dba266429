#include "src/server/scheduler/range_timer.h"

#include <algorithm>

#include "src/server/scheduler/overrun_share.h"

namespace quorate::server {
namespace {

// Faster ranges are not paced. A lower value would slow down bursts of short ranges, and a higher
// one would let them delay other small writes.
constexpr raft::Duration kMaxFastRange{100};

}  // namespace

void RangeTimer::Measure(const WriteUsage& used) {
  if (used.total == 0) return;
  micros_ = micros_ / 2 + static_cast<double>(used.elapsed.count());
  units_ = units_ / 2 + static_cast<double>(used.total);
}

void RangeTimer::Remember(const WriteSender& sender, std::uint64_t price, raft::Time now) {
  const std::uint64_t expected = std::max(price, (SlowPriceOf(sender) + price) / 2);
  if (TimeFor(expected) > kMaxFastRange) {
    slow_[sender] = {expected, now + OverrunShare::kRemembered};
  } else {
    slow_.erase(sender);
  }
}

void RangeTimer::Sweep(raft::Time now) {
  std::erase_if(slow_, [now](const auto& one) { return one.second.until <= now; });
}

raft::Duration RangeTimer::TimeFor(std::uint64_t price) const {
  return raft::Duration(static_cast<std::int64_t>(static_cast<double>(price) * micros_ / units_));
}

std::uint64_t RangeTimer::SlowPriceOf(const WriteSender& sender) const {
  const auto found = slow_.find(sender);
  return found == slow_.end() ? 0 : found->second.price;
}

}  // namespace quorate::server
