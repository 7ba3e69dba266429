// The times of log lines. The wall clock may be wrong and may be set at any moment, so some lines
// also carry a mark: the process's run and uptime. `quorate logs` orders lines by these marks.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "raft/types.h"

namespace quorate::server {

// Tells this process from the node's earlier and later ones. It is never 0.
std::uint64_t RunId();
// The time since this process began to log. It does not follow the wall clock.
raft::Duration Uptime();

struct ClockReading {
  std::chrono::microseconds wall{0};  // since the Unix epoch
  raft::Duration uptime{0};
};

// Reads both clocks at nearly the same moment.
ClockReading ReadClocks();

// Detects that the wall clock was set, from the uptime.
class ClockStepDetector {
 public:
  // Returns how far the wall clock has moved since the last step, or 0 if that is insignificant.
  std::chrono::milliseconds StepAt(const ClockReading& now);

 private:
  std::optional<std::chrono::microseconds> wall_at_start_;
};

}  // namespace quorate::server
