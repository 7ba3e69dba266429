#include "src/server/metrics/state_families.h"

#include <algorithm>

namespace quorate::server::families {

void AddKeys(Families& all, const Metrics& metrics) {
  Gauge(all, "quorate_watches",
        "Native watches that wait on this node. Event streams and etcd watches share native "
        "watches, and have their own metrics",
        AsDouble(metrics.watches));
  if (!metrics.keys) return;
  const Metrics::Keys keys = *metrics.keys;
  Gauge(all, "quorate_keys",
        "Number of keys at the latest background count, without past versions. Absent until the "
        "first count is complete",
        AsDouble(keys.count));
  Gauge(all, "quorate_keys_exact",
        "1 if quorate_keys was counted at one log index, or 0 if it is an estimate from several",
        keys.exact ? 1 : 0);
  Gauge(all, "quorate_keys_age_seconds",
        "Age of quorate_keys in seconds, including the staleness of the counted data. Later writes "
        "may be missing from it",
        static_cast<double>(keys.age.count()) / kMicrosPerSecond);
}

void AddSessions(Families& all, const Metrics& metrics, const wire::NodeStatus& status) {
  Gauge(all, "quorate_sessions", "Number of open sessions in the cluster, as applied on this node",
        AsDouble(status.sessions()));
  Gauge(all, "quorate_cluster_clock_seconds",
        "Cluster clock in seconds, as of the last applied timestamp. Sessions and keys expire by "
        "this clock",
        AsDouble(status.cluster_clock_us()) / kMicrosPerSecond);
  Counter(all, "quorate_write_rows_total",
          "Database rows read or written by the client writes that this node handled as the leader",
          AsDouble(metrics.write_rows));
  Counter(all, "quorate_deferred_writes_total",
          "Write attempts that this leader repeated, because they or an earlier write of their "
          "sender exceeded an allowance",
          AsDouble(metrics.deferred_writes));
  Counter(all, "quorate_failed_comparisons_total",
          "Conditional writes with a false comparison that this node handled as the leader",
          AsDouble(metrics.failed_comparisons));
  Counter(all, "quorate_repeated_writes_total",
          "Retried session writes that were deduplicated and answered with the result of an "
          "earlier attempt",
          AsDouble(metrics.deduplicated_writes));
  Counter(all, "quorate_expired_keys_total", "Keys deleted because their TTL expired",
          AsDouble(metrics.expired_keys));
  Gauge(all, "quorate_expiry_late_seconds",
        "Delay in seconds between the earliest TTL deadline in the most recent batch of expired "
        "keys and their deletion",
        AsDouble(metrics.expiry_late_us) / kMicrosPerSecond);
}

void AddHistory(Families& all, const Metrics& metrics, const wire::NodeStatus& status) {
  const wire::HistoryStatus& history = status.history();
  Gauge(all, "quorate_history_enabled", "1 if history is on, otherwise 0",
        history.enabled() ? 1 : 0);
  Gauge(all, "quorate_history_floor_index",
        "Lowest log index that can be read from the history, or 0 if history was never on",
        AsDouble(history.floor()));
  Gauge(all, "quorate_history_removed_index",
        "Log index below which all changes have been removed from the history",
        AsDouble(history.removed_below()));
  Gauge(all, "quorate_history_removal_backlog_entries",
        "Number of log indexes below the floor whose changes may still await removal",
        AsDouble(history.floor() - std::min(history.floor(), history.removed_below())));
  Gauge(all, "quorate_history_changes",
        "Number of changes in the history, including those that await removal",
        AsDouble(history.changes()));
  Gauge(all, "quorate_history_bytes", "Size of the history in bytes, before compression",
        AsDouble(history.bytes()));
  Gauge(all, "quorate_history_max_bytes",
        "Size limit of the history in bytes, or 0 if there is no limit",
        AsDouble(history.max_bytes()));
  Gauge(all, "quorate_history_retention_seconds",
        "Configured retention of the history in seconds, or 0 if there is no time limit",
        AsDouble(history.retention_us()) / kMicrosPerSecond);
  Gauge(all, "quorate_leases", "Number of leases in the cluster, as applied on this node",
        AsDouble(status.leases()));
  Counter(all, "quorate_expired_leases_total", "Leases that ended because their TTL expired",
          AsDouble(metrics.expired_leases));
  Gauge(all, "quorate_idempotency_bytes",
        "Size of the stored results of idempotency keys, which --max-idempotency-bytes limits",
        AsDouble(metrics.idempotency_bytes));
  Gauge(all, "quorate_max_idempotency_bytes",
        "Limit on the stored results of idempotency keys: --max-idempotency-bytes, or a quarter of "
        "--max-database-bytes if that is less",
        AsDouble(metrics.max_idempotency_bytes));
}

void AddBackups(Families& all, const wire::BackupStatus& backup) {
  Gauge(all, "quorate_backup_last_timestamp_seconds",
        "Unix time at which the data of the last complete backup was current, or 0 if no backup "
        "was recorded",
        AsDouble(backup.current_at_us()) / kMicrosPerSecond);
  Gauge(all, "quorate_backup_max_age_seconds",
        "Age in seconds at which a backup is overdue, or 0 if backups are not expected",
        AsDouble(backup.max_age_us()) / kMicrosPerSecond);
  Gauge(all, "quorate_backup_overdue", "1 if an expected backup is overdue, otherwise 0",
        backup.overdue() ? 1 : 0);
}

void AddVerification(Families& all, const Metrics& metrics) {
  Gauge(all, "quorate_verified_index",
        "Log index at which this node last hashed its state for replica verification, or 0 if it "
        "has not done so since it started",
        static_cast<double>(metrics.verified_index));
  Gauge(all, "quorate_differing_replicas",
        "Number of peers whose state differed from this node's in the last replica verification "
        "that both completed",
        static_cast<double>(metrics.differing_peers.size()));
  Gauge(all, "quorate_database_corrupt",
        "1 while this node's database is corrupt and still in use, otherwise 0",
        metrics.corruption.empty() ? 0 : 1);
  Gauge(all, "quorate_database_rebuilt",
        "1 if this process has replaced a corrupt database or has set one aside, otherwise 0",
        metrics.database_rebuilt ? 1 : 0);
}

}  // namespace quorate::server::families
