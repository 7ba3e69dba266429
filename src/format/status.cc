#include "src/format/status.h"

#include <format>
#include <utility>

#include "client/net/status_codec.h"
#include "src/format/backups.h"
#include "src/format/history.h"
#include "src/format/replies.h"

namespace quorate {
namespace {

enum class StatusStyle { kHttp, kCli };

// Each Add method writes a group of fields that has the same order in both styles.
class StatusWriter {
 public:
  StatusWriter(Json& json, const NodeStatus& status, StatusStyle style)
      : json_(json), status_(status), http_(style == StatusStyle::kHttp) {}

  void AddRaftState() {
    json_["role"] = status_.role;
    json_["term"] = status_.term;
    json_["leader"] = http_ || status_.leader != 0 ? Json(status_.leader) : Json();
    json_["commit"] = status_.commit;
    json_["applied"] = status_.applied;
  }

  void AddLogEnd() {
    json_["last_index"] = status_.last_index;
    json_["durable_index"] = status_.durable_index;
  }

  void AddReadFreshness() {
    AddDuration("age", status_.age);
    AddDuration("local_bound", status_.local_bound);
    std::optional<std::chrono::microseconds> confirmation;
    if (http_ || status_.typical_confirmation.count() > 0) {
      confirmation = status_.typical_confirmation;
    }
    AddDuration("typical_confirm", confirmation);
  }

  void AddSessions() {
    json_["sessions"] = status_.sessions;
    if (http_) {
      AddDuration("cluster_clock", status_.cluster_clock);
    } else {
      json_["cluster_clock_ms"] = status_.cluster_clock.count() / 1000;
    }
  }

  void AddNodeDetails() {
    AddId("cluster_id", status_.cluster_id);
    AddId("incarnation", status_.incarnation);
    json_["connections"] = status_.connections;
    json_["bytes_queued"] = status_.bytes_queued;
    json_["uptime_ms"] = status_.uptime.count();
    json_["version"] = status_.version;
    json_["feature_version"] = status_.feature_version;
    if (status_.feature_hold != 0) json_["feature_hold"] = status_.feature_hold;
    json_["frozen"] = status_.frozen;
    json_["open_to_all"] = status_.open_to_all;
    json_["member"] = status_.member;
    json_["ready"] = status_.ready;
    if (http_ || !status_.ready) json_["not_ready_reason"] = status_.not_ready_reason;
    AddDisk(status_.disk);
    json_["snapshots_taken"] = status_.snapshots_taken;
    json_["snapshots_installed"] = status_.snapshots_installed;
    json_["log_cuts"] = status_.log_cuts;
  }

  void AddSnapshotFetch() {
    if (!status_.snapshot) return;
    const SnapshotFetch& fetch = *status_.snapshot;
    Json& json = json_["snapshot"];
    json["from"] = fetch.from;
    json["index"] = fetch.index;
    json["received_bytes"] = fetch.received_bytes;
    json["total_bytes"] = fetch.total_bytes;
    json["bytes_per_second"] = fetch.bytes_per_second;
    json["seconds_left"] = fetch.left ? Json(fetch.left->count()) : Json();
    json["verifying"] = fetch.verifying;
  }

  void AddPeers() {
    Json peers = Json::array();
    for (const PeerStatus& peer : status_.peers) peers.push_back(PeerJson(peer));
    json_["peers"] = std::move(peers);
  }

  void AddPlacement() {
    AddZoneAndPriority(json_, status_.zone, status_.leader_priority);
    const auto suspended = status_.priority_suspended.count();
    if (suspended > 0) json_["priority_suspended_ms"] = suspended;
  }

  void AddHistoryAndLeases() {
    if (status_.history) AddHistoryStatus(json_["history"], *status_.history);
    json_["leases"] = status_.leases;
  }

  void AddBackup() {
    if (status_.backup) json_["backup"] = BackupStatusJson(*status_.backup);
  }

  void AddGlobalWait() {
    if (status_.global_wait.count() == 0) return;
    json_["global"] = {{"wait_us", status_.global_wait.count()},
                       {"open_notices", status_.open_notices}};
  }

  void AddEtcdUrl() {
    if (!status_.etcd_url.empty()) json_["etcd_url"] = status_.etcd_url;
  }

 private:
  static void AddZoneAndPriority(Json& json, const std::string& zone, std::uint32_t priority) {
    if (!zone.empty()) json["zone"] = zone;
    if (priority > 0) json["leader_priority"] = priority;
  }

  void AddDuration(const std::string& name, const std::optional<std::chrono::microseconds>& time) {
    if (http_) {
      json_[name + "_us"] = time ? Json(static_cast<std::uint64_t>(time->count())) : Json();
    } else {
      json_[name + "_ms"] = InMilliseconds(time);
    }
  }

  void AddId(const char* name, std::uint64_t id) {
    json_[name] = http_ ? Json(std::format("{:016x}", id)) : Json(id);
  }

  void AddDisk(const DiskStatus& disk) {
    json_["log_first_index"] = disk.log_first_index;
    json_["log_bytes"] = disk.log_bytes;
    json_["log_segments"] = disk.log_segments;
    json_["log_unflushed_bytes"] = disk.log_unflushed_bytes;
    json_["database_bytes"] = disk.database_bytes;
    json_["max_database_bytes"] = disk.max_database_bytes;
    json_["database_full"] = disk.database_full;
    json_["flushed_index"] = disk.flushed_index;
    json_["disk_free_bytes"] = disk.free_bytes;
    json_["disk_full"] = disk.full;
    if (http_ || disk.full) json_["disk_full_reason"] = disk.full_reason;
    json_["disk_stuck"] = disk.stuck;
    json_["snapshot_kept_bytes"] = disk.snapshot_kept_bytes;
  }

  Json PeerJson(const PeerStatus& peer) const {
    Json json;
    json["id"] = peer.id;
    json["address"] = peer.address;
    json["connected"] = peer.connected;
    json["met"] = peer.met;
    json["member"] = peer.member;
    AddZoneAndPriority(json, peer.zone, peer.leader_priority);
    if (!peer.not_leader_reason.empty()) json["not_leader_reason"] = peer.not_leader_reason;
    if (!peer.etcd_url.empty()) json["etcd_url"] = peer.etcd_url;
    if (peer.out_of_space) json["out_of_space"] = true;
    // Only a leader tracks replication progress.
    if (http_ ? peer.state.empty() : status_.role != "leader") return json;
    json["match"] = peer.match;
    json["lag"] = peer.lag;
    json["in_flight_bytes"] = peer.in_flight_bytes;
    json["state"] = peer.state;
    return json;
  }

  Json& json_;
  const NodeStatus& status_;
  const bool http_;
};

}  // namespace

Json HttpStatusJson(const wire::NodeStatus& message) {
  const NodeStatus status = internal::DecodeNodeStatus(message);
  Json json;
  StatusWriter writer(json, status, StatusStyle::kHttp);
  json["id"] = status.id;
  writer.AddRaftState();
  writer.AddLogEnd();
  writer.AddReadFreshness();
  writer.AddNodeDetails();
  writer.AddSessions();
  writer.AddPeers();
  writer.AddSnapshotFetch();
  writer.AddPlacement();
  writer.AddHistoryAndLeases();
  writer.AddEtcdUrl();
  writer.AddBackup();
  writer.AddGlobalWait();
  return json;
}

void AddCliStatus(Json& json, const NodeStatus& status, std::uint64_t lag) {
  StatusWriter writer(json, status, StatusStyle::kCli);
  writer.AddRaftState();
  json["lag"] = lag;
  writer.AddReadFreshness();
  writer.AddSessions();
  writer.AddLogEnd();
  writer.AddNodeDetails();
  writer.AddSnapshotFetch();
  writer.AddPeers();
  writer.AddPlacement();
  writer.AddHistoryAndLeases();
  writer.AddEtcdUrl();
  writer.AddBackup();
  writer.AddGlobalWait();
}

}  // namespace quorate
