#include "src/server/metrics/etcd_families.h"

#include <algorithm>
#include <array>
#include <format>
#include <initializer_list>
#include <numeric>
#include <string>
#include <string_view>
#include <utility>

#include "src/etcd_api/rpc/method_traits.h"

namespace quorate::server::families {
namespace {

// As Go spells them. Indexed by etcd_api::Code.
constexpr std::array<const char*, etcd_api::MethodCounters::kCodes> kGrpcCodeNames = {
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};
constexpr auto kGrpcCancelled = static_cast<std::size_t>(etcd_api::Code::kCancelled);
constexpr auto kGrpcDeadline = static_cast<std::size_t>(etcd_api::Code::kDeadlineExceeded);
constexpr auto kGrpcUnavailable = static_cast<std::size_t>(etcd_api::Code::kUnavailable);

// `name` is a key of CallCounters::methods.
bool IsAmongMethods(std::string_view name, std::initializer_list<std::string_view> methods) {
  return std::ranges::find(methods, name.substr(name.find('/') + 1)) != methods.end();
}

const char* GrpcTypeOf(std::string_view name) {
  const etcd_api::MethodTraits traits = etcd_api::TraitsOfMethod(name);
  if (traits.streaming == etcd_api::Streaming::kBoth) return "bidi_stream";
  return traits.streams() ? "server_stream" : "unary";
}

// A call that waits for as long as its client likes has not failed when its deadline passes.
auto GrpcResultsOf(std::string_view name, const etcd_api::MethodCounters& counted) {
  auto ended = counted.ended;
  if (etcd_api::TraitsOfMethod(name).open_ended) {
    ended[kGrpcCancelled] += std::exchange(ended[kGrpcDeadline], 0);
  }
  return ended;
}

}  // namespace

void AddEtcdServer(Families& all, const Metrics& metrics, const wire::NodeStatus& status) {
  Gauge(all, "etcd_server_has_leader",
        "1 if this node leads, or has heard from its leader within two election timeouts, "
        "otherwise 0",
        status.leader() != 0 ? 1 : 0);
  Gauge(all, "etcd_server_is_leader", "1 if this node is the leader, otherwise 0",
        status.leader() == status.id() ? 1 : 0);
  Counter(all, "etcd_server_leader_changes_seen_total", "Equals quorate_leader_changes_total",
          AsDouble(metrics.leader_changes));
  Gauge(all, "etcd_server_proposals_committed_total", "Equals quorate_commit_index",
        AsDouble(status.commit()));
  Gauge(all, "etcd_server_proposals_applied_total", "Equals quorate_applied_index",
        AsDouble(status.applied()));
  AddHistogram(Family(all, "etcd_disk_wal_fsync_duration_seconds",
                      "Equals quorate_log_sync_duration_seconds", MetricType::Histogram),
               metrics.log_sync, kMicrosPerSecond);
  Gauge(all, "etcd_mvcc_db_total_size_in_bytes", "Equals quorate_database_bytes",
        AsDouble(status.database_bytes()));
  if (status.max_database_bytes() == 0) return;
  Gauge(all, "etcd_server_quota_backend_bytes",
        "Database size limit in bytes (--max-database-bytes). Absent if there is no limit",
        AsDouble(status.max_database_bytes()));
}

void AddEtcdPeers(Families& all, const wire::NodeStatus& status, const PeerProber& links) {
  MetricFamily& sent =
      Family(all, "etcd_network_peer_sent_bytes_total",
             "Bytes of Raft messages, snapshots and pings sent to a member, by its hexadecimal ID",
             MetricType::Counter);
  MetricFamily& received = Family(
      all, "etcd_network_peer_received_bytes_total",
      "Bytes of Raft messages, snapshots and pings received from a member", MetricType::Counter);
  MetricFamily& failures = Family(
      all, "etcd_network_peer_sent_failures_total",
      "Raft messages and pings dropped because a member was not connected or its queue was full",
      MetricType::Counter);
  MetricFamily& round_trips =
      Family(all, "etcd_network_peer_round_trip_time_seconds",
             "Round-trip time of pings to a member in seconds", MetricType::Histogram);
  for (const auto& peer : status.peers()) {
    const auto found = links.links().find(peer.id());
    if (found == links.links().end()) continue;
    const LinkStats& link = found->second;
    const std::string id = std::format("{:x}", peer.id());
    AddCounter(sent, AsDouble(link.sent_bytes), {{"To", id}});
    AddCounter(received, AsDouble(link.received_bytes), {{"From", id}});
    AddCounter(failures, AsDouble(link.dropped_messages), {{"To", id}});
    AddHistogram(round_trips, link.round_trips, kMicrosPerSecond, {{"To", id}});
  }
}

// etcd counts a proposal at the member that received the call, and not at the leader.
void AddEtcdTraffic(Families& all, const etcd_api::CallCounters& calls) {
  std::uint64_t received = 0;
  std::uint64_t sent = 0;
  std::uint64_t pending = 0;
  std::uint64_t failed = 0;
  for (const auto& [name, counted] : calls.methods) {
    received += counted.received_bytes;
    sent += counted.sent_bytes;
    if (!IsAmongMethods(name,
                        {"Put", "DeleteRange", "Txn", "Compact", "LeaseGrant", "LeaseRevoke"})) {
      continue;
    }
    pending += counted.started - std::reduce(counted.ended.begin(), counted.ended.end());
    failed += counted.ended[kGrpcUnavailable] + counted.ended[kGrpcDeadline] +
              counted.ended[kGrpcCancelled];
  }
  Counter(all, "etcd_network_client_grpc_received_bytes_total",
          "Bytes of request messages on the etcd port", AsDouble(received));
  Counter(all, "etcd_network_client_grpc_sent_bytes_total",
          "Bytes of response messages on the etcd port", AsDouble(sent));
  Gauge(all, "etcd_server_proposals_pending",
        "Unanswered calls of Put, DeleteRange, Txn, Compact, LeaseGrant and LeaseRevoke",
        AsDouble(pending));
  Counter(all, "etcd_server_proposals_failed_total",
          "Calls of Put, DeleteRange, Txn, Compact, LeaseGrant and LeaseRevoke that found the "
          "cluster unavailable, timed out or were abandoned",
          AsDouble(failed));
}

void AddGrpcCalls(Families& all, const etcd_api::CallCounters& calls) {
  MetricFamily& started =
      Family(all, "grpc_server_started_total", "Calls of implemented methods, over gRPC and JSON",
             MetricType::Counter);
  MetricFamily& handled =
      Family(all, "grpc_server_handled_total",
             "Calls that have ended. Codes other than OK and Unavailable appear with their first "
             "call. A stream or a wait for a lock that reaches its deadline counts as Canceled",
             MetricType::Counter);
  MetricFamily& latency =
      Family(all, "grpc_server_handling_seconds",
             "Latency of Range, Put, DeleteRange, Txn, LeaseGrant and LeaseRevoke in seconds",
             MetricType::Histogram);
  for (const auto& [name, counted] : calls.methods) {
    const std::size_t slash = name.find('/');
    if (slash == std::string_view::npos) continue;  // unknown methods
    const std::string method(name.substr(slash + 1));
    const std::string service(name.substr(0, slash));
    const char* const type = GrpcTypeOf(name);
    const Labels labels{{"grpc_method", method}, {"grpc_service", service}, {"grpc_type", type}};
    AddCounter(started, AsDouble(counted.started), labels);
    const auto ended = GrpcResultsOf(name, counted);
    for (std::size_t code = 0; code < ended.size(); ++code) {
      if (ended[code] == 0 && code != 0 && code != kGrpcUnavailable) continue;
      AddCounter(handled, AsDouble(ended[code]),
                 {{"grpc_code", kGrpcCodeNames[code]},
                  {"grpc_method", method},
                  {"grpc_service", service},
                  {"grpc_type", type}});
    }
    // Other methods hash passwords or wait by design, and would trigger etcd's latency alert.
    if (IsAmongMethods(name, {"Range", "Put", "DeleteRange", "Txn", "LeaseGrant", "LeaseRevoke"})) {
      AddHistogram(latency, LatencyHistogram{counted.latency_buckets, counted.latency_sum_micros},
                   kMicrosPerSecond, labels);
    }
  }
}

}  // namespace quorate::server::families
