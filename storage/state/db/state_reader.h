// Reads the latest state on behalf of the commands that are being applied.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "storage/state/db/engine.h"
#include "storage/state/db/memtable_layers.h"
#include "storage/state/db/table_iterator.h"
#include "storage/state/env/cached_reads.h"
#include "storage/state/memory/record_cache.h"

namespace quorate::storage {

// Sets `record` and its encoding `stored` if RocksDB has the key. Returns false if the read needs
// the disk and this thread must not wait (env/page_cache.h).
Result<bool> GetFromRocksDb(const Engine& engine, std::string_view key,
                            const rocksdb::ReadOptions& read, std::optional<Record>& record,
                            rocksdb::PinnableSlice& stored);

// As ReadableState::GetShared(). It fails if the read needs the disk and this thread must not wait.
Result<std::optional<SharedRecord>> GetSharedFromRocksDb(const Engine& engine, std::string_view key,
                                                         const rocksdb::ReadOptions& read,
                                                         bool with_value);

// Reads a row from RocksDB. The thread must be allowed to wait.
Result<std::optional<std::string>> GetRowFromRocksDb(const Engine& engine, std::string_view name,
                                                     const rocksdb::ReadOptions& read);

// Reads the memtable layers, then the record cache, then RocksDB. Only the thread that writes to
// the layers may use it, so the state cannot change during a read.
class StateReader final : public ReadableState {
 public:
  // Cursors reuse RocksDB's iterators while this exists, and must not outlive it. An iterator keeps
  // compacted tables on the disk, so it is not kept for longer.
  class Batch {
   public:
    explicit Batch(const StateReader& reader) : reader_(reader) {
      reader_.spares_ = spares_.data();
    }
    ~Batch() { reader_.spares_ = nullptr; }
    Batch(const Batch&) = delete;
    Batch& operator=(const Batch&) = delete;

   private:
    const StateReader& reader_;
    std::array<SpareIterator, 2> spares_;
  };

  // `cache` is consulted only for keys that are in no layer.
  StateReader(const Engine& engine, std::shared_ptr<MemtableLayers> layers,
              const RecordCache& cache)
      : engine_(engine), layers_(std::move(layers)), cache_(cache) {}

  Result<std::optional<Record>> Get(std::string_view key) const override {
    return GetShared(key, /*with_value=*/true).transform(CopyRecord);
  }
  Result<std::optional<SharedRecord>> GetShared(std::string_view key,
                                                bool with_value) const override;
  Result<std::optional<SharedRecord>> GetHead(std::string_view key) const override;
  Result<std::optional<std::string>> GetRow(std::string_view name) const override;
  Result<std::unique_ptr<Cursor>> NewCursor(Family family, std::string_view first,
                                            std::string_view last) const override;
  // Loads the records of `keys` into the CPU's caches, so that their cache misses overlap. Any
  // thread may call this.
  void Prefetch(std::span<const std::string_view> keys) const;
  // True if Get() will probably not need RocksDB.
  bool IsInMemory(std::string_view key) const;
  DeferredValues& deferred_values() const { return engine_.deferred_values; }

 private:
  SpareIterator* SpareOf(Family family) const {
    return spares_ == nullptr ? nullptr : &spares_[static_cast<std::size_t>(family)];
  }

  const Engine& engine_;
  const std::shared_ptr<MemtableLayers> layers_;
  const RecordCache& cache_;
  mutable SpareIterator* spares_ = nullptr;  // by family
};

}  // namespace quorate::storage
