// src/server/metrics has the node's counters and statistics. Reading order:
//
//   metrics.h                this file: the counters that the node updates
//   metrics_page.h           renders the /metrics pages of the HTTP and etcd ports
//   family_builder.h         builds Prometheus families, and explains how to add a metric
//   *_families.h             the names, labels and help texts of the metrics, by subject
//   rejections.h             the causes of rejected requests
//   slow_request_detector.h  decides which requests count as slow
//   heavy_hitters.h          finds the busiest clients and keys
//   conflict_tracker.h       finds the key for which the most writers compete
//
// Metrics are plain integers. They are converted to Prometheus types only during a scrape.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/proto/wire.pb.h"
#include "raft/types.h"
#include "src/etcd_api/rpc/call_counters.h"
#include "src/gateway/message/load.h"
#include "src/node/read/read_path.h"
#include "src/node/repair/repair_status.h"
#include "src/server/metrics/conflict_tracker.h"
#include "src/server/metrics/rejections.h"
#include "src/server/protocol/operations.h"
#include "src/server/protocol/stages.h"
#include "src/server/util/histogram.h"
#include "src/server/util/watchdog.h"
#include "storage/state/engine_stats.h"

namespace quorate::server {

enum class Outcome : std::uint8_t { kDone, kTimedOut, kRejected };
inline constexpr std::size_t kOutcomes = 3;

// The result of exporting a span to the trace collector.
enum class SpanOutcome : std::uint8_t {
  kExported,
  kRejected,     // permanently, by the collector
  kUnreachable,  // dropped after a minute of retries
  kQueueFull,    // dropped because the queue was full
};
inline constexpr std::size_t kSpanOutcomes = 4;
using SpanCounts = std::array<std::uint64_t, kSpanOutcomes>;

// The sum of the HttpLoads of a port's threads.
struct PortMetrics {
  std::size_t max_streams = 0;
  std::size_t connections = 0;
  std::size_t requests = 0;
  std::size_t streams = 0;
  std::size_t body_bytes = 0;
  std::size_t event_bytes = 0;
  std::array<std::uint64_t, HttpLoad::kLimitNames.size()> rejections{};
  std::uint64_t stalled_streams = 0;
};

struct EtcdMetrics {
  std::size_t max_connections = 0;  // 0: the port is off
  PortMetrics load{};
  etcd_api::CallCounters calls{};
};

// Event loop thread only.
struct Metrics {
  // When the counters started from zero. The kernel's start time of the process cannot be used,
  // because a node that restarts itself keeps its process.
  std::chrono::system_clock::time_point started = std::chrono::system_clock::now();
  struct Requests {
    std::array<LatencyHistogram, kLevels> latency;
    std::array<std::uint64_t, kLevels> timeouts{};  // also counted in `latency`
  };
  std::vector<Requests> requests{Operations().size()};  // indexed like Operations()
  using StageTimes = std::array<LatencyHistogram, kStages>;
  std::vector<std::array<StageTimes, kOutcomes>> stages{Operations().size()};
  std::array<std::uint64_t, kStages> slow{};  // slow requests, by their longest stage
  // Requests that waited a second or more in a gateway or for memory, by their longer wait.
  std::array<std::uint64_t, kStages> long_waits{};
  SpanCounts spans{};
  // By consistency level: the ages stated in freshness certificates, and how reads were served.
  std::array<LatencyHistogram, kLevels> read_ages;
  std::array<std::array<std::uint64_t, kDecisions>, kLevels> reads{};
  std::uint64_t direct_reads = 0;  // the part of reads that the gateways' threads have served
  LatencyHistogram log_sync;
  EntriesHistogram log_batch_entries;
  BytesHistogram log_batch_bytes;
  LatencyHistogram apply;
  EntriesHistogram apply_batch_entries;
  std::array<std::uint64_t, wire::Code_ARRAYSIZE> refusals{};
  Rejections rejections{};
  // Retried writes of a session that were answered with the stored result.
  std::uint64_t deduplicated_writes = 0;
  std::uint64_t deferred_writes = 0;
  std::uint64_t failed_comparisons = 0;  // the writes that had one
  ConflictTracker conflicts;             // since the last sample of the StatsHistory
  std::uint64_t write_rows = 0;          // read or written by the writes that this node proposed
  std::uint64_t max_idempotency_bytes = 0;
  // These four are copied from the state machine's counters.
  std::uint64_t expired_leases = 0;
  std::uint64_t idempotency_bytes = 0;
  std::uint64_t expired_keys = 0;
  std::uint64_t expiry_late_us = 0;
  // The index of the last Verify command for which the whole state was hashed.
  raft::Index verified_index = 0;
  // Peers whose state hash differed at the last check that both nodes completed.
  std::set<raft::NodeId> differing_peers{};
  std::uint64_t leader_changes = 0;
  // Elections that this node started: after hearing from no leader, or at the leader's request.
  std::uint64_t elections_on_timeout = 0;
  std::uint64_t elections_on_transfer = 0;
  // Automatic leader transfers that this node started.
  std::uint64_t transfers_for_priority = 0;
  std::uint64_t transfers_for_slowness = 0;
  std::uint64_t transfers_for_replication = 0;
  // Payloads of log entries: those that arrived from leaders, and those written to the log.
  std::uint64_t received_entry_bytes = 0;
  std::uint64_t appended_entry_bytes = 0;
  std::uint64_t connections_accepted = 0;
  // The earliest dates in a group of certificates. Empty without TLS.
  struct CertificateDates {
    std::optional<std::chrono::sys_seconds> expiry;
    std::optional<std::chrono::sys_seconds> warning_start;
    std::optional<std::chrono::sys_seconds> warned_expiry;  // among those in their warning period
  };
  CertificateDates own_certificates{};  // `expiry` includes their chains
  CertificateDates authorities{};
  std::set<std::string> lost_hosts;        // advertised, but missing from a reloaded certificate
  std::set<std::string> authority_errors;  // the first unusable part of each CA file
  // These four are gauges.
  struct Keys {
    std::uint64_t count;
    bool exact;
    raft::Duration age;
  };
  std::optional<Keys> keys;  // unset until the first count is complete
  std::uint64_t watches = 0;
  storage::EngineStats engine{};
  std::uint64_t resident_bytes = 0;  // 0 if it is unknown
  std::uint64_t memory_budget = 0;
  std::map<std::string, std::uint64_t> memory_use;  // by purpose
  std::uint64_t client_memory_bytes = 0;
  std::uint64_t client_memory_limit_bytes = 0;
  // Both are set by the ReplicationMonitor.
  std::map<raft::NodeId, raft::Duration> link_stalls;
  std::string replication_failure;
  // Both are copied from the Raft core.
  bool joint_configuration = false;
  bool state_lost = false;
  std::string directory_error;    // DiskSpaceMonitor::directory_error()
  std::string corruption;         // DatabaseRepair::corruption()
  RepairStatus repair;            // DatabaseRepair::status()
  bool apply_stopped = false;     // copied from the Raft core
  bool just_repaired = false;     // a repair has ended since the previous sweep
  bool out_of_inodes = false;     // DiskSpaceMonitor::out_of_inodes()
  bool database_rebuilt = false;  // by this process
  ThreadDelays threads;           // copied from the watchdog
  PortMetrics http{};             // copied from the port's threads
  EtcdMetrics etcd{};             // copied from the thread of the etcd port

  void CountRejection(const wire::Error& error) {
    if (error.cause() == wire::CAUSE_RESULT_LIMIT) return;  // the gateway repeats the write
    ++refusals[static_cast<std::size_t>(error.code())];
    if (const auto cause = CauseOf(error)) rejections.Count(*cause, error.message());
  }
  // Records a request that succeeded, or that failed after its deadline (`timed_out`).
  void ObserveRequest(const Operation& operation, Level level, raft::Duration took,
                      bool timed_out) {
    Requests& counted = requests[IndexOf(operation)];
    const auto level_index = static_cast<std::size_t>(level);
    counted.latency[level_index].Observe(static_cast<std::uint64_t>(took.count()));
    if (timed_out) ++counted.timeouts[level_index];
  }
  // Stages that the request skipped, or that took no time, are not recorded.
  void ObserveStages(const Operation& operation, Outcome outcome, const Stages& took) {
    StageTimes& times = stages[IndexOf(operation)][static_cast<std::size_t>(outcome)];
    for (std::size_t i = 0; i < kStages; ++i) {
      const raft::Duration duration = took[static_cast<Stage>(i)];
      if (duration.count() > 0) times[i].Observe(static_cast<std::uint64_t>(duration.count()));
    }
  }
  void ObserveRead(Level level, Decision decision) {
    ++reads[static_cast<std::size_t>(level)][static_cast<std::size_t>(decision)];
  }
  void ObserveAge(Level level, raft::Duration age) {
    read_ages[static_cast<std::size_t>(level)].Observe(static_cast<std::uint64_t>(age.count()));
  }
};

// Bytes waiting to be sent to each peer.
using PeerQueues = std::map<raft::NodeId, std::uint64_t>;

}  // namespace quorate::server
