// RocksDB as the state machine uses it: its families, its options, and what it keeps besides keys.
//
//   column family   key              value
//   default         the key          stored_record.h
//   meta            "applied"        index u64 | term u64
//   meta            "configuration"  the last applied one, encoded
//   meta            "access/..."     access_control.h
//   meta            "backup/record"  backup_row.h
//   meta            "session/..."    sessions.h
//   meta            "deadline/..."   ttl_expiry.h
//   meta            "global/..."     global_state.h
//   meta            "h/..."          history_rows.h
//   meta            "idempotency/..."  idempotency.h
//   meta            "lease/..."      lease_rows.h
//   values          index and key    values/value_reference.h
//
// Nothing is written to it but whole tables, taken in by all families at once (sst_ingester.h):
// it always holds the data of exactly the position beside it, and the raft log replays the rest.
// RocksDB's own log is off. Earlier releases wrote through its memtables, and kept a row "changed".
#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#if __has_include(<rocksdb/advanced_cache.h>)
#include <rocksdb/advanced_cache.h>  // defines Cache since RocksDB 8
#endif

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "raft/configuration.h"
#include "raft/types.h"
#include "storage/state/db/database.h"
#include "storage/state/db/memtable_layers.h"
#include "storage/state/env/background_pause.h"
#include "storage/state/env/background_rate_limiter.h"
#include "storage/state/env/base_level.h"
#include "storage/state/env/corruption_record.h"
#include "storage/state/env/table_splitter.h"
#include "storage/state/memory/lookup_counter.h"
#include "storage/state/stored_record.h"
#include "storage/state/tombstones/reclaim_plan.h"
#include "storage/state/tombstones/slow_ranges.h"
#include "storage/state/values/deferred_loader.h"
#include "storage/state/values/snapshot_set.h"
#include "storage/state/values/value_store.h"

namespace quorate::storage {

inline constexpr char kAppliedKey[] = "applied";
inline constexpr char kConfigurationKey[] = "configuration";

std::string EncodePosition(raft::Position position);
std::unexpected<Error> FailRocksDb(const rocksdb::Status& status, std::string_view doing);

// Notes what RocksDB does in the background. Thread-safe.
class EngineListener final : public rocksdb::EventListener {
 public:
  void OnCompactionBegin(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) override;
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;
  // Left to itself RocksDB would look for room every few seconds, and refuse to resume meanwhile.
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason reason, rocksdb::Status error,
                            bool* by_itself) override;

  BackgroundRateLimiter& pace() { return pace_; }
  CorruptionRecord& corruption() { return corruption_; }
  // True once one of RocksDB's own compactions of the family has met corruption.
  bool CannotCompact(Family family) const {
    return cannot_compact_[static_cast<std::size_t>(family)].load();
  }
  void ForgetFailedCompactions() {
    for (std::atomic<bool>& cannot : cannot_compact_) cannot = false;
  }
  // While this is false, waiting for fewer level-0 files of records would not help.
  bool CompactsRecords() const { return !failed() && !CannotCompact(Family::kRecords); }

  // Something has failed since the last ForgetFailure().
  bool failed() const { return failed_.load(std::memory_order_acquire); }
  void NoteFailure() { failed_.store(true, std::memory_order_release); }
  void ForgetFailure() { failed_.store(false, std::memory_order_release); }
  // From now on it takes in files.
  void NoteOpen() { open_.store(true, std::memory_order_release); }

 private:
  BackgroundRateLimiter pace_;
  CorruptionRecord corruption_;
  std::array<std::atomic<bool>, 2> cannot_compact_{};  // by family
  std::atomic<bool> failed_{false};
  std::atomic<bool> open_{false};
};

// An open RocksDB with its families. As thread-safe as RocksDB itself. Shared: a scan keeps it
// open beyond the state machine.
struct Engine {
  std::shared_ptr<EngineListener> listener = std::make_shared<EngineListener>();
  std::shared_ptr<TableSplitter> splitter = std::make_shared<TableSplitter>();
  const std::shared_ptr<BackgroundPause> compaction_pause =
      std::make_shared<BackgroundPause>(std::chrono::milliseconds(10));
  mutable BackgroundPause flush_pause{std::chrono::milliseconds(50)};
  std::shared_ptr<rocksdb::Cache> block_cache;
  mutable LookupCounter block_lookups;
  std::unique_ptr<rocksdb::DB> db;
  std::unique_ptr<rocksdb::ColumnFamilyHandle> data;
  std::unique_ptr<rocksdb::ColumnFamilyHandle> meta;
  std::unique_ptr<ValueStore> values;
  mutable DeferredValues deferred_values{
      [this](const DeferredValue::List& list) { LoadDeferredValues(*values, list, corruption()); }};
  std::size_t min_separate_bytes = 0;
  mutable SnapshotSet snapshots;  // a sweep respects only these

  Engine() = default;
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;
  ~Engine() {
    data.reset();  // handles before their database
    meta.reset();
    values.reset();
  }

  rocksdb::ColumnFamilyHandle& Of(Family family) const {
    return family == Family::kRecords ? *data : *meta;
  }
  SlowRanges& SlowRangesOf(Family family) const {
    return slow_ranges_[static_cast<std::size_t>(family)];
  }
  CorruptionRecord& corruption() const { return listener->corruption(); }
  // RocksDB repeats a compaction that has met corruption every second. This switches its
  // compactions off while CannotCompact() is true, and on again afterwards.
  void UpdateAutoCompactions() const;
  Result<raft::Position> Position(const rocksdb::ReadOptions& read = {}) const;
  // The last configuration applied; nothing if none has been.
  Result<std::optional<raft::Configuration>> Configuration() const;
  // After an error RocksDB takes no more until it is told to go on: does that, if need be, and
  // deletes what nobody needs. kNoSpace: there is still no room.
  Status GoOn() const;
  // `try_it`: a quota may leave less than what is free, and tells only who asks for it.
  bool HasRoom(std::uint64_t bytes, bool try_it) const;
  // The largest number if the free space is unknown.
  std::uint64_t FreeBytes() const;
  std::uint64_t TableBytes() const;
  // Compacts the named tables into `level`, on the calling thread. Fails at once if one of them is
  // known to be corrupt.
  ReclaimStep CompactTables(rocksdb::ColumnFamilyHandle& family,
                            const std::vector<std::string>& names, int level,
                            std::uint64_t max_table_bytes) const;
  // Held while files must stay that RocksDB may not need any more.
  std::unique_lock<std::mutex> KeepFiles() const { return std::unique_lock(keep_files_); }

 private:
  mutable std::array<SlowRanges, 2> slow_ranges_;
  mutable std::mutex going_on_;  // locked before keep_files_
  mutable std::mutex keep_files_;
};

// Marks the calling thread as background work: it does not preempt other threads when it wakes up,
// but keeps a full share of the CPU.
void StepBack();

// kCorrupt: damaged.
Result<std::unique_ptr<Engine>> OpenEngine(const std::string& path, const DatabaseOptions& options);
// Changes nothing in `path`, not even RocksDB's own notes. Reads only. Without a `block_cache`, it
// gets one of its own.
Result<std::unique_ptr<Engine>> OpenEngineToRead(
    const std::string& path, const DatabaseOptions& options,
    const std::shared_ptr<rocksdb::Cache>& block_cache = nullptr);

}  // namespace quorate::storage
