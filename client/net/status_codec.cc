#include "client/net/status_codec.h"

#include <chrono>
#include <optional>

#include "client/proto/wire.pb.h"

namespace quorate::internal {
namespace {

BackupStatus DecodeBackupStatus(const wire::BackupStatus& from) {
  using std::chrono::microseconds;
  BackupStatus out{.index = from.index(),
                   .age = microseconds(from.age_us()),
                   .max_age = microseconds(from.max_age_us()),
                   .overdue = from.overdue(),
                   .sent_index = from.sent_index(),
                   .tracks_streams = from.has_sent_at_us()};
  if (from.sent_at_us() != 0) out.sent_at = UnixTime(microseconds(from.sent_at_us()));
  if (from.current_at_us() != 0) out.current_at = UnixTime(microseconds(from.current_at_us()));
  return out;
}

DiskStatus DecodeDiskStatus(const wire::NodeStatus& from) {
  return {.log_first_index = from.log_first_index(),
          .log_bytes = from.log_bytes(),
          .log_segments = from.log_segments(),
          .log_unflushed_bytes = from.log_unflushed_bytes(),
          .database_bytes = from.database_bytes(),
          .flushed_index = from.flushed_index(),
          .free_bytes = from.disk_free_bytes(),
          .snapshot_kept_bytes = from.snapshot_kept_bytes(),
          .full = from.disk_full(),
          .full_reason = from.disk_full_reason(),
          .stuck = from.disk_stuck(),
          .max_database_bytes = from.max_database_bytes(),
          .database_full = from.database_full()};
}

SnapshotFetch DecodeSnapshotFetch(const wire::SnapshotFetch& from) {
  SnapshotFetch out{.from = from.from(),
                    .index = from.index(),
                    .received_bytes = from.received_bytes(),
                    .total_bytes = from.total_bytes(),
                    .bytes_per_second = from.bytes_per_second(),
                    .left = std::nullopt,
                    .verifying = from.verifying()};
  if (from.has_seconds_left()) out.left = std::chrono::seconds(from.seconds_left());
  return out;
}

PeerStatus DecodePeerStatus(const wire::PeerStatus& peer) {
  return {.id = peer.id(),
          .address = peer.address(),
          .connected = peer.connected(),
          .met = peer.met(),
          .match = peer.match(),
          .lag = peer.lag(),
          .in_flight_bytes = peer.in_flight_bytes(),
          .state = peer.state(),
          .member = peer.member(),
          .zone = peer.zone(),
          .leader_priority = peer.leader_priority(),
          .not_leader_reason = peer.not_leader_reason(),
          .etcd_url = peer.etcd_url(),
          .out_of_space = peer.out_of_space()};
}

}  // namespace

HistoryStatus DecodeHistoryStatus(const wire::HistoryStatus& from) {
  return {.enabled = from.enabled(),
          .prefix = from.prefix(),
          .floor = from.floor(),
          .retention = std::chrono::milliseconds(from.retention_us() / 1000),
          .max_bytes = from.max_bytes(),
          .changes = from.changes(),
          .bytes = from.bytes(),
          .removed_below = from.removed_below()};
}

Certificate DecodeCertificate(const wire::Certificate& from) {
  using std::chrono::microseconds;
  Certificate out{.node = from.node_id(),
                  .term = from.node_term(),
                  .applied_index = from.applied_index(),
                  .entry_term = from.entry_term(),
                  .incarnation = from.incarnation(),
                  .age = std::nullopt,
                  .lag = from.lag(),
                  .basis = static_cast<Basis>(from.basis()),
                  .fresh_index = from.fresh_index(),
                  .waited = microseconds(from.waited_us()),
                  .via_leader = from.via_leader(),
                  .keys_current = from.keys_current()};
  if (from.has_age_us()) out.age = microseconds(from.age_us());
  return out;
}

NodeStatus DecodeNodeStatus(const wire::NodeStatus& from) {
  using std::chrono::microseconds;
  using std::chrono::milliseconds;
  NodeStatus out{.id = from.id(),
                 .role = from.role(),
                 .term = from.term(),
                 .leader = from.leader(),
                 .commit = from.commit(),
                 .applied = from.applied(),
                 .last_index = from.last_index(),
                 .durable_index = from.durable_index(),
                 .age = std::nullopt,
                 .cluster_id = from.cluster_id(),
                 .incarnation = from.incarnation(),
                 .connections = from.connections(),
                 .bytes_queued = from.bytes_queued(),
                 .uptime = milliseconds(from.uptime_ms()),
                 .version = from.version(),
                 .ready = from.ready(),
                 .not_ready_reason = from.not_ready_reason(),
                 .peers = {},
                 .disk = DecodeDiskStatus(from),
                 .snapshot = std::nullopt,
                 .snapshots_taken = from.snapshots_taken(),
                 .snapshots_installed = from.snapshots_installed(),
                 .log_cuts = from.log_cuts(),
                 .local_bound = std::nullopt,
                 .typical_confirmation = microseconds(from.typical_confirm_us()),
                 .sessions = from.sessions(),
                 .cluster_clock = microseconds(from.cluster_clock_us()),
                 .feature_version = from.feature_version(),
                 .member = from.member(),
                 .frozen = from.frozen(),
                 .open_to_all = from.open_to_all(),
                 .zone = from.zone(),
                 .leader_priority = from.leader_priority(),
                 .priority_suspended = milliseconds(from.priority_suspended_ms()),
                 .leases = from.leases(),
                 .etcd_url = from.etcd_url()};
  out.global_wait = microseconds(from.global_wait_us());
  out.open_notices = from.open_notices();
  out.feature_hold = from.feature_hold();
  if (from.has_history()) out.history = DecodeHistoryStatus(from.history());
  if (from.has_backup()) out.backup = DecodeBackupStatus(from.backup());
  if (from.has_local_bound_us()) out.local_bound = microseconds(from.local_bound_us());
  if (from.has_snapshot()) out.snapshot = DecodeSnapshotFetch(from.snapshot());
  if (from.has_age_us()) out.age = microseconds(from.age_us());
  for (const wire::PeerStatus& peer : from.peers()) out.peers.push_back(DecodePeerStatus(peer));
  return out;
}

}  // namespace quorate::internal
