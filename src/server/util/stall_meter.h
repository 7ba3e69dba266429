// Measures stalls of the event loop with a frequent timer.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>

#include "raft/types.h"

namespace quorate::server {

struct LoopStalls {
  raft::Duration longest{0};  // up to one timer interval less than the real stall
  // How long the loop's thread was runnable but had no CPU. Empty if the kernel does not report it.
  std::optional<raft::Duration> cpu_wait{};
};

// A time in which the event loop read no requests, because the process was paused or too busy.
struct Stall {
  // Shorter stalls are common on a busy machine, and requests are not traced to them.
  static constexpr raft::Duration kMinLength = std::chrono::milliseconds(100);
  // The requests that arrived during a stall are read within this time after it. That includes the
  // handshakes of new connections.
  static constexpr raft::Duration kBacklogTime = std::chrono::milliseconds(50);

  raft::Time began{0};  // up to one timer interval after the real start
  raft::Time ended{0};

  bool HasBacklogAt(raft::Time now) const { return began < ended && now < ended + kBacklogTime; }
  raft::Duration OverlapWith(raft::Time from, raft::Time to) const {
    return std::max(std::min(to, ended) - std::max(from, began), raft::Duration(0));
  }
};

// Event loop thread only.
class StallMeter {
 public:
  raft::Time NextDeadline() const { return next_.value_or(raft::Time(0)); }
  void OnDeadline(raft::Time now);
  // Returns the latest stall of at least Stall::kMinLength. After a stall, the loop may handle
  // requests before its timer, so this also notices one that has only just ended.
  const Stall& LatestAt(raft::Time now) {
    if (next_ && now - *next_ >= Stall::kMinLength) OnDeadline(now);
    return latest_;
  }
  // Returns the measurements since the previous call.
  LoopStalls Take();

 private:
  std::optional<raft::Time> next_;
  Stall latest_;
  raft::Duration longest_{0};
  raft::Duration total_cpu_wait_{0};
};

}  // namespace quorate::server
