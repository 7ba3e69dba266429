#include "src/server/metrics/storage_families.h"

namespace quorate::server::families {

void AddStorage(Families& all, const Metrics& metrics) {
  AddHistogram(
      Family(all, "quorate_log_sync_duration_seconds",
             "Seconds to write and fsync one batch to the Raft log", MetricType::Histogram),
      metrics.log_sync, kMicrosPerSecond);
  AddHistogram(Family(all, "quorate_log_batch_entries", "Entries per batch written to the Raft log",
                      MetricType::Histogram),
               metrics.log_batch_entries, 1);
  AddHistogram(Family(all, "quorate_log_batch_bytes", "Bytes per batch written to the Raft log",
                      MetricType::Histogram),
               metrics.log_batch_bytes, 1);
  AddHistogram(Family(all, "quorate_apply_duration_seconds",
                      "Seconds to apply one batch to the state machine", MetricType::Histogram),
               metrics.apply, kMicrosPerSecond);
  AddHistogram(Family(all, "quorate_apply_batch_entries",
                      "Entries per batch applied to the state machine", MetricType::Histogram),
               metrics.apply_batch_entries, 1);
}

void AddEngine(Families& all, const storage::EngineStats& engine) {
  MetricFamily& hits = Family(all, "quorate_cache_hits_total",
                              "Lookups that the record cache or the block cache answered. Scans "
                              "and keys in a memtable do not count",
                              MetricType::Counter);
  AddCounter(hits, AsDouble(engine.record_cache.hits), {{"cache", "record"}});
  AddCounter(hits, AsDouble(engine.block_cache.hits), {{"cache", "block"}});
  MetricFamily& misses = Family(
      all, "quorate_cache_misses_total",
      "Lookups that a cache could not answer. A get of an absent key misses the record cache",
      MetricType::Counter);
  AddCounter(misses, AsDouble(engine.record_cache.misses), {{"cache", "record"}});
  AddCounter(misses, AsDouble(engine.block_cache.misses), {{"cache", "block"}});
  Gauge(all, "quorate_pending_compaction_bytes",
        "Estimated bytes that compactions must rewrite to bring all levels of the database within "
        "their target sizes",
        AsDouble(engine.pending_compaction_bytes));
}

void AddDisk(Families& all, const wire::NodeStatus& status) {
  Gauge(all, "quorate_log_bytes",
        "Size of all Raft log segments on disk in bytes, including spare segments",
        AsDouble(status.log_bytes()));
  Gauge(all, "quorate_log_segments", "Number of Raft log segments on disk",
        AsDouble(status.log_segments()));
  Gauge(all, "quorate_log_first_index", "Index of the oldest entry in this node's Raft log",
        AsDouble(status.log_first_index()));
  Gauge(all, "quorate_log_unflushed_bytes",
        "Bytes of the Raft log that are not yet flushed to the database and would be replayed "
        "after a crash",
        AsDouble(status.log_unflushed_bytes()));
  Gauge(all, "quorate_flushed_index", "Highest log index that is flushed to the database files",
        AsDouble(status.flushed_index()));
  Counter(all, "quorate_log_cuts_total",
          "Log compactions, which remove the oldest entries of the Raft log",
          AsDouble(status.log_cuts()));
  Gauge(all, "quorate_database_bytes", "Size of the database in bytes",
        AsDouble(status.database_bytes()));
  Gauge(all, "quorate_max_database_bytes",
        "Database size limit in bytes (--max-database-bytes), or 0 if there is no limit",
        AsDouble(status.max_database_bytes()));
  Gauge(all, "quorate_database_full",
        "1 if the database exceeds --max-database-bytes, otherwise 0. A leader in this state "
        "rejects writes that add data",
        status.database_full() ? 1 : 0);
  Gauge(all, "quorate_disk_free_bytes",
        "Free space on the file system of the data directory, in bytes",
        AsDouble(status.disk_free_bytes()));
  Gauge(all, "quorate_disk_full",
        "1 if this node has too little free disk space to accept writes, otherwise 0",
        status.disk_full() ? 1 : 0);
  Gauge(all, "quorate_disk_stuck",
        "1 if a Raft log write has been pending for longer than the election timeout, otherwise 0",
        status.disk_stuck() ? 1 : 0);
}

void AddSnapshots(Families& all, const wire::NodeStatus& status) {
  Counter(all, "quorate_snapshots_taken_total", "Snapshots taken for other nodes and for backups",
          AsDouble(status.snapshots_taken()));
  Counter(all, "quorate_snapshots_installed_total",
          "Snapshots received from other nodes and installed on this node",
          AsDouble(status.snapshots_installed()));
  Gauge(all, "quorate_snapshot_kept_bytes",
        "Size in bytes of the snapshots that this node keeps for other nodes and backups to fetch",
        AsDouble(status.snapshot_kept_bytes()));
  Gauge(all, "quorate_snapshot_fetching", "1 while this node is fetching a snapshot, otherwise 0",
        status.has_snapshot() ? 1 : 0);
  Gauge(all, "quorate_snapshot_received_bytes",
        "Bytes received of the snapshot being fetched, or 0 if no transfer is in progress",
        AsDouble(status.snapshot().received_bytes()));
  Gauge(all, "quorate_snapshot_total_bytes",
        "Total size in bytes of the snapshot being fetched, or 0 if no transfer is in progress",
        AsDouble(status.snapshot().total_bytes()));
  Gauge(all, "quorate_snapshot_bytes_per_second",
        "Recent throughput of the incoming snapshot transfer in bytes per second, or 0 if no "
        "transfer is in progress",
        AsDouble(status.snapshot().bytes_per_second()));
  Gauge(all, "quorate_snapshot_seconds_left",
        "Estimated seconds until the incoming snapshot transfer completes, or 0 if there is no "
        "transfer or no estimate",
        AsDouble(status.snapshot().seconds_left()));
}

}  // namespace quorate::server::families
