// Per-second statistics of this node's last ten minutes. `quorate doctor` and the status page use
// them to show past events without Prometheus.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

#include "src/server/metrics/metrics.h"
#include "src/server/peer/peer_prober.h"
#include "src/server/peer/strangers.h"
#include "src/server/tracing/request_log.h"
#include "src/server/util/stall_meter.h"

namespace quorate::server {

// Event loop thread only.
class StatsHistory {
 public:
  static constexpr std::size_t kSeconds = 600;

  struct Sources {
    const Metrics& metrics;
    const wire::NodeStatus& status;
    const PeerProber& prober;
    RequestLog::TopLoad& loads;  // Record() clears it
    raft::Time now{0};
    raft::Duration loop_delay{0};  // how long a busy loop or paused process delayed the sample
    LoopStalls stalls{};
    bool cannot_forward = false;  // see ForwardingProbe
    std::vector<Stranger> strangers{};
  };
  // Called once a second. Appends a sample, and drops the oldest beyond kSeconds.
  void Record(const Sources& from);
  // Returns the latest `seconds` samples, oldest first. `restarts` is from RestartLog::ToJson().
  // The oldest samples are omitted if the result would exceed `max_bytes`.
  std::string ToJson(std::size_t seconds, raft::Time now, const std::string& restarts,
                     std::size_t max_bytes, const std::string& client_certificates = "[]") const;

 private:
  // Counters summed over all operations since startup.
  struct Totals {
    LatencyHistogram writes;
    LatencyHistogram reads;
    std::array<LatencyHistogram, kLevels> read_levels;
    LatencyHistogram syncs;
    std::uint64_t log_bytes = 0;
    std::array<std::uint64_t, kStages> write_stages{};  // microseconds
    std::array<std::uint64_t, kStages> read_stages{};
    std::array<std::uint64_t, kStages> long_waits{};
    std::uint64_t timeouts = 0;
    std::uint64_t rejected = 0;
    decltype(Rejections::counts) rejections{};
    std::uint64_t http_rejections = 0;
    std::uint64_t etcd_rejections = 0;
    std::uint64_t slow = 0;
    std::uint64_t eventual_reads = 0;
    std::uint64_t leader_changes = 0;
    std::uint64_t failed_comparisons = 0;
  };
  static Totals Sum(const Metrics& metrics);

  Totals previous_;
  std::uint64_t node_ = 0;
  raft::Time recorded_at_{0};        // of the latest sample
  std::deque<std::string> seconds_;  // one JSON object per sample
};

}  // namespace quorate::server
