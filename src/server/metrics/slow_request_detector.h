// Detects requests that are slow compared with the usual latency. Not thread-safe.
#pragma once

#include <optional>

#include "raft/types.h"

namespace quorate::server {

// Approximates the median in constant memory, by moving a small step towards each value.
class RunningMedian {
 public:
  void Add(raft::Duration value);
  raft::Duration value() const { return median_; }

 private:
  raft::Duration median_{0};
};

// Use one detector for each kind of request.
class SlowRequestDetector {
 public:
  // Records a latency, and returns true if it reaches `threshold`, which the operator may set. The
  // default is 10 times the median, and at least 20 ms.
  bool ObserveIsSlow(raft::Duration latency, const std::optional<raft::Duration>& threshold);
  raft::Duration DefaultThreshold() const;

 private:
  RunningMedian median_latency_;
};

}  // namespace quorate::server
