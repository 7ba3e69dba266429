// Cursors that iterate over a key range in order. Each cursor belongs to one thread.
#pragma once

#include <rocksdb/db.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "client/common/mutex.h"
#include "storage/state/db/engine.h"
#include "storage/state/db/limited_iterator.h"
#include "storage/state/db/memtable_layers.h"
#include "storage/state/env/overlapped_reads.h"
#include "storage/state/memory/record_cache.h"

namespace quorate::storage {

// Iterates over one memtable as of index `at`, including tombstones. It copies no data, so the
// versions at that index must not be overwritten while it exists: a view protects them, the table
// is frozen, or the caller is the writer.
class MemtableCursor {
 public:
  // `mutex` is the lock that the table's writer holds. The caller must not hold it.
  MemtableCursor(const Memtable& table, Mutex& mutex, raft::Index at, std::string_view start,
                 KeyOrder order = kAscending);

  // True if NoWaiting::max_sorted_keys has kept it from opening. It is then empty.
  bool busy() const { return busy_; }
  bool Valid() const { return next_ < batch_.size(); }
  std::string_view key() const { return batch_[next_].text; }
  // Returns nullopt for a tombstone.
  const std::optional<std::string_view>& stored() const { return batch_[next_].stored; }
  void Next() {
    if (++next_ == batch_.size()) Fill();
  }
  // Skips the keys before a bound (key_order.h).
  void Seek(std::string_view start);
  // As in Cursor.
  void Approach(std::string_view target);

 private:
  struct Item {
    const Memtable::Key* key;
    std::string_view text{};
    std::optional<std::string_view> stored{};
  };
  struct RunPosition {
    std::shared_ptr<const Memtable::Run> run;
    std::span<const Memtable::SortKey> rest;
  };

  void SeekRuns(std::string_view start);
  const Memtable::Key* NextKey();
  void Fill();
  void ResolveVersions();
  void AssertBatchInOrder() const;

  Mutex& mutex_;
  const raft::Index at_;
  const KeyOrder order_;
  std::vector<RunPosition> runs_;
  std::vector<Item> batch_;  // sorted by `order_`, and resolved in one critical section
  std::size_t batch_keys_;   // the size of the next batch
  std::size_t next_ = 0;
  bool busy_ = false;
};

// Merges the memtable layers with RocksDB and skips deleted keys. It reports a range that consists
// mostly of those to the engine's SlowRanges. It ends at the first error, so a valid cursor has
// never missed a key.
class MergedCursor final : public Cursor {
 public:
  // Covers [first, last), where an empty `last` means no upper bound. The snapshot in `read` must
  // outlive the cursor. Only an ascending cursor over the newest state may have `empty_spans`. It
  // seeks over them, adds to them, and never stops at a SkipLimit. It may also have a `spare`,
  // which must outlive it.
  MergedCursor(MemtableLayers::Stack stack, const Engine& engine, Family family,
               const rocksdb::ReadOptions& read, std::string_view first, std::string_view last,
               KeyOrder order = kAscending, EmptySpans* empty_spans = nullptr,
               SpareIterator* spare = nullptr);
  ~MergedCursor() override;

  bool Valid() const override { return valid_; }
  std::string_view key() const override { return key_; }
  std::string_view stored() const override { return reference_ ? Resolve(*reference_) : stored_; }
  Outline outline() const override {
    if (!reference_) return {stored_, stored_.size()};
    return {reference_->prefix, reference_->prefix.size() + reference_->value_bytes};
  }
  void Next() override;
  void Seek(std::string_view target) override;
  void Approach(std::string_view target) override;
  Status status() const override;
  // Set if stored() would read a separate value.
  const std::optional<ValueReference>& reference() const { return reference_; }
  // Lets a cursor over records take separate values from `cache` instead of the disk. The cache may
  // be null. Otherwise it must belong to the same database, and outlive the cursor.
  void UseCache(const RecordCache* cache) { cache_ = cache; }

 private:
  // The progress of one move through deleted rows.
  struct Crossing {
    std::uint64_t skipped = 0;          // the iterator's count at `from`
    std::optional<std::string> from{};  // no live row lies between it and the sources
  };
  // What the cursor has passed since it was opened, or since the last Seek().
  struct Stretch {
    std::string start;
    std::uint64_t skipped_before = 0;
    std::uint64_t live_rows = 0;
    std::uint64_t leapt_rows = 0;
  };

  void SeekSources(std::string_view target);
  void FindNextLive();
  bool Leap(std::string_view name, Crossing& crossing);
  void ReportStretch();
  void SkipCurrentKey();
  void LoadRocksDbRecord();
  void StopAtRocksDbRecord(std::string_view name);
  void SetStored(std::string_view stored);
  std::string_view Resolve(const ValueReference& reference) const;
  bool ResolveFromCache(const ValueReference& reference) const;
  std::size_t LoadNextValues(std::size_t count) const;

  const Engine& engine_;
  const rocksdb::Snapshot* const snapshot_;
  const Family family_;
  const bool caches_values_;
  const MemtableLayers::Stack stack_;
  const KeyOrder order_;
  const std::string end_;
  SpareIterator* const spare_;  // null if the cursor descends
  const RecordCache* cache_ = nullptr;
  std::vector<MemtableCursor> memtables_;  // newest first
  LimitedIterator rocksdb_;
  SlowRanges& slow_ranges_;
  EmptySpans* const empty_spans_;      // null if the cursor descends
  const std::uint64_t puts_at_start_;  // of empty_spans_
  Stretch stretch_;
  MemtableCursor* source_ = nullptr;  // the cursor with the current key; null for rocksdb_
  std::optional<std::string_view> rocksdb_key_;  // nullopt at the end of rocksdb_
  std::string_view rocksdb_value_;
  std::string_view key_;
  std::string_view stored_;
  bool valid_ = false;
  std::optional<ValueReference> reference_;  // if `stored_` is one
  mutable std::string resolved_;             // its whole record, or empty until that is needed
  mutable rocksdb::Status value_status_;     // an error ends the cursor at its next move
  mutable ReadWindow window_;
};

}  // namespace quorate::storage
