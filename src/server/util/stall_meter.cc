#include "src/server/util/stall_meter.h"

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <utility>

namespace quorate::server {
namespace {

constexpr raft::Duration kStallTimerInterval{50'000};

std::optional<raft::Duration> ThreadCpuWait() {
  std::ifstream in("/proc/thread-self/schedstat");
  std::int64_t running_ns = 0;
  std::int64_t waiting_ns = 0;
  if (!(in >> running_ns >> waiting_ns) || running_ns == 0) return std::nullopt;
  return raft::Duration(waiting_ns / 1000);
}

}  // namespace

// Any timer of the loop restarts the interval, which saves wake-ups for this one.
void StallMeter::OnDeadline(raft::Time now) {
  const raft::Time due = next_.value_or(now);
  longest_ = std::max(longest_, now - due);
  if (now - due >= Stall::kMinLength) latest_ = {.began = due, .ended = now};
  next_ = now + kStallTimerInterval;
}

LoopStalls StallMeter::Take() {
  LoopStalls stalls{.longest = std::exchange(longest_, raft::Duration(0))};
  if (const auto total = ThreadCpuWait()) {
    stalls.cpu_wait = *total - std::exchange(total_cpu_wait_, *total);
  }
  return stalls;
}

}  // namespace quorate::server
