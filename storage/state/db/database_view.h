// A consistent view of the database at one log position: the memtable layers of that moment and a
// RocksDB snapshot.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "storage/state/db/engine.h"
#include "storage/state/db/memtable_layers.h"
#include "storage/state/db/merged_cursor.h"
#include "storage/state/memory/record_cache.h"
#include "storage/state/state_machine.h"

namespace quorate::storage {

// Thread-safe. Reads fail with kExpired once the view has lost its layers.
class DatabaseView final : public StateView {
 public:
  // Scans take separate values from `cache`. A view that must notice corruption has none.
  DatabaseView(std::shared_ptr<const Engine> engine, std::shared_ptr<MemtableLayers> layers,
               MemtableLayers::Lifetime lifetime = MemtableLayers::Lifetime::kScan,
               std::shared_ptr<const RecordCache> cache = nullptr);

  raft::Position at() const override { return view_.at(); }
  Result<std::optional<Record>> Get(std::string_view key) const override;
  Result<std::optional<SharedRecord>> GetShared(std::string_view key,
                                                bool with_value) const override;
  Result<std::optional<std::string>> GetRow(std::string_view name) const override;
  Result<std::unique_ptr<Cursor>> NewCursor(Family family, std::string_view first,
                                            std::string_view last) const override {
    return NewOrderedCursor(kAscending, family, first, last);
  }
  Result<std::unique_ptr<Cursor>> NewOrderedCursor(KeyOrder order, Family family,
                                                   std::string_view first,
                                                   std::string_view last) const override;
  Status Visit(std::string_view first, std::string_view last, VisitOptions options,
               const Visitor& visit) const override;
  // Like ForEach(), but it bypasses the record cache and does not fill the block cache.
  Status ForEachUncached(std::string_view first, std::string_view last,
                         const Visitor& visit) const {
    return Visit(first, last, {.caching = Caching::kBypass}, visit);
  }
  // Returns nullopt if the read needs the disk and this thread must not wait (env/page_cache.h).
  Result<std::optional<ReadOutcome>> TryGet(std::string_view key) const;
  // A cursor for reading much data once: it bypasses the caches. It must not outlive the view.
  Result<std::unique_ptr<MergedCursor>> NewBulkCursor(Family family, std::string_view first,
                                                      std::string_view last) const;
  // The two sources of the view. The stack is nullopt once the view has expired.
  std::optional<MemtableLayers::Stack> stack() const { return view_.stack(); }
  const rocksdb::Snapshot* snapshot() const { return snapshot_.get(); }
  const Engine& engine() const { return *engine_; }
  CorruptionRecord& corruption() const { return engine_->corruption(); }

 private:
  const std::shared_ptr<const Engine> engine_;
  const std::shared_ptr<const RecordCache> cache_;
  SharedSnapshot snapshot_;
  rocksdb::ReadOptions read_options_;
  const MemtableLayers::View view_;
  mutable std::atomic<std::size_t> visited_bytes_{0};
};

}  // namespace quorate::storage
