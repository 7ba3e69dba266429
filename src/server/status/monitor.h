// This folder has the reports that a node gives about itself, over HTTP and through the wire
// protocol's kObserve request. Reading order:
//
//   monitor.h             this file: the entry point for status, metrics and JSON documents
//   status.h              the node's status and readiness
//   stats_history.h       statistics for each second of the last ten minutes
//   key_count_worker.h    counts the keys in the background
//   restart_log.h         when and how earlier processes of this node ended
//   certificate_report.h  the certificates of recent clients
//   log_batch_history.h   when recent log entries were fsynced
//   role_reporter.h       logs and counts changes of role and leader
//   replica_verifier.h    compares state hashes with the other members
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/proto/wire.pb.h"
#include "raft/types.h"
#include "src/server/config/exposure.h"
#include "src/server/net/descriptor_shortage.h"
#include "src/server/peer/clock_reporter.h"
#include "src/server/status/key_count_worker.h"
#include "src/server/status/stats_history.h"

namespace quorate::gateway {
class ForwardingProbe;
}  // namespace quorate::gateway

namespace quorate::server {

class EtcdUrls;
class LogBatchHistory;
class Logger;
class PeerTransport;
class PreferredLeaderPolicy;
class Replica;
class RestartLog;
class Service;
class TransportSecurity;
struct Metrics;

// Event loop thread only. Its dependencies must outlive it.
class Monitor {
 public:
  struct Deps {
    Metrics& metrics;
    const Replica& replica;
    const PeerTransport& transport;
    Service& service;
    const PreferredLeaderPolicy& preferred_leader;
    const EtcdUrls& etcd_urls;
    const Logger& log;
    const LogBatchHistory& log_batches;
    const std::map<std::string, std::string>& settings;  // values in effect, by flag name
    raft::Time started{0};
    Exposure exposure{};
    const RestartLog* restart_log = nullptr;
    const gateway::ForwardingProbe* forwarding = nullptr;  // null if neither gateway is on
    std::vector<const TransportSecurity*> securities{};    // the members' own comes first
  };
  explicit Monitor(const Deps& deps) : deps_(deps) {}

  wire::NodeStatus Status() const;
  // Updates the gauges and returns all metrics in the Prometheus text format.
  std::string MetricsPage();
  // The page of the etcd port, which uses etcd's names.
  std::string EtcdMetricsPage() const;
  // Returns the JSON document with this HTTP path, or nullopt if there is none. The leading slash
  // is optional. A history omits its oldest samples to stay within `max_history_bytes`.
  std::optional<std::string> Document(std::string_view name,
                                      std::size_t max_history_bytes = std::string::npos) const;
  // The available documents, for error messages.
  static constexpr std::string_view kDocuments =
      "/status /history /history/SECONDS /requests /requests/ID /entries/INDEX /settings /log "
      "/global /verify/INDEX";

  // Called once a second. `loop_delay` is how late the call is.
  void Sweep(raft::Duration loop_delay, const LoopStalls& stalls);

 private:
  void CountKeys();
  void SampleKeys();
  std::string ForwardingFailure() const;
  std::string DescribeHistory(std::size_t seconds, std::size_t max_bytes) const;
  std::string DescribeEntry(raft::Index index) const;

  const Deps deps_;
  StatsHistory history_;
  KeyCountWorker key_count_;
  TableShortageWarning table_shortage_;
  ClockReporter clocks_;
};

}  // namespace quorate::server
