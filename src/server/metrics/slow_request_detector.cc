#include "src/server/metrics/slow_request_detector.h"

#include <algorithm>

namespace quorate::server {
namespace {

constexpr raft::Duration kMinSlowRequestLatency{20'000};
constexpr int kSlowFactor = 10;  // times the median

}  // namespace

void RunningMedian::Add(raft::Duration value) {
  if (median_.count() == 0) median_ = value;
  const raft::Duration step = std::max(median_ / 64, raft::Duration(1));
  median_ += value > median_ ? step : value < median_ ? -step : raft::Duration(0);
}

bool SlowRequestDetector::ObserveIsSlow(raft::Duration latency,
                                        const std::optional<raft::Duration>& threshold) {
  const raft::Duration limit = threshold.value_or(DefaultThreshold());
  median_latency_.Add(latency);
  return latency >= limit;
}

raft::Duration SlowRequestDetector::DefaultThreshold() const {
  return std::max(kMinSlowRequestLatency, kSlowFactor * median_latency_.value());
}

}  // namespace quorate::server
