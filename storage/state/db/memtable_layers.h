// The stack of memtables above RocksDB, which holds what has been applied but not flushed.
//
// Writes go to the active layer. When it is full it is frozen, an empty layer replaces it, and the
// Flusher writes the frozen one to RocksDB. A key in a newer layer shadows the same key in an older
// layer and in RocksDB.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "client/common/mutex.h"
#include "raft/types.h"
#include "storage/state/db/published_position.h"
#include "storage/state/memory/memtable.h"
#include "storage/state/readable_state.h"
#include "storage/state/tombstones/empty_spans.h"

namespace quorate::storage {

// One put or delete. `stored` is the value in its on-disk encoding.
struct StoredChange {
  Family family = Family::kRecords;
  bool deleted = false;
  std::string key;
  std::string stored;
  Bytes shared{};  // replaces `stored` unless it is empty, and the memtable keeps it without a copy

  std::string_view value() const { return shared.empty() ? stored : shared.view(); }
};

// One memtable for each family. A layer is immutable once it is frozen.
struct Layer {
  explicit Layer(std::uint64_t layer_number) : number(layer_number) {}

  const std::uint64_t number;  // starts at 1
  std::array<Memtable, 2> tables;
  raft::Position last;  // the last applied position, set when the layer is frozen

  const Memtable& operator[](Family family) const {
    return tables[static_cast<std::size_t>(family)];
  }
  Memtable& operator[](Family family) { return tables[static_cast<std::size_t>(family)]; }
  std::uint64_t bytes() const { return tables[0].bytes() + tables[1].bytes(); }
};

// Thread-safe, but only one thread at a time may write. mutex_ also guards the contents of the
// active layer, which the annotations cannot express.
class MemtableLayers {
  struct ViewState;

 public:
  // The limits apply to the memory of flushed layers that only views keep alive. Views for replica
  // checks have a limit of their own, so that scans cannot end them.
  MemtableLayers(raft::Position applied, std::uint64_t max_retained_bytes,
                 std::uint64_t max_checked_bytes = 0);

  raft::Position applied() const { return applied_.Get(); }
  std::uint64_t bytes() const;
  // The memory of flushed layers that views keep alive.
  std::uint64_t retained_bytes() const;

  // The writer holds this mutex from the first change of a batch to the last, so that a layer is
  // frozen only between batches.
  Mutex& batch_mutex() { return batch_mutex_; }
  // Makes the changes and the new position visible atomically.
  void Write(std::span<const StoredChange> changes, raft::Position position);
  // Adds some changes of the entry at `index`, which only the writer sees until the next Write().
  void WriteAhead(std::span<const StoredChange> changes, raft::Index index);
  // Removes what the current entry has written ahead, because it has failed. Call it during the
  // batch. The layers can then be flushed, but accept no further entry.
  void AbandonEntry();
  // For the writer only. The spans describe the layers and RocksDB together, as the writer sees
  // them.
  EmptySpans& EmptySpansOf(Family family) { return empty_spans_[static_cast<std::size_t>(family)]; }

  // Freezes the active layer. If another layer is still frozen, it returns false without waiting
  // for the batch.
  bool Freeze() QUORATE_EXCLUDES(batch_mutex_);
  std::shared_ptr<const Layer> frozen() const;
  // Called before and after RocksDB ingests the frozen layer, respectively.
  void BeginIngest() { ingest_started_.store(frozen()->number, std::memory_order_release); }
  void DropFrozen();
  std::uint64_t active_bytes() const;
  std::uint64_t frozen_bytes() const;

  // The moment of a lookup. For a key that is in no layer, RocksDB has the value of that moment
  // until the ingestion of the then active layer begins. StillValid() tests for that.
  struct ReadPoint {
    raft::Position at;
    std::uint64_t active_layer = 0;
  };
  enum class Reader : std::uint8_t { kWriter, kOther };
  // Returns true if a layer has the key, after calling `found` under the lock with the stored
  // value, or with nullopt for a tombstone. Always sets `read_point`.
  template <typename Found>
  bool Find(Family family, std::string_view key, Reader reader, ReadPoint& read_point,
            Found found) const {
    const MutexLock lock(mutex_);
    read_point = {applied_.Get(), active_->number};
    const raft::Index at = reader == Reader::kWriter ? Memtable::kNewest : read_point.at.index;
    for (const Layer* layer : {static_cast<const Layer*>(active_.get()), frozen_.get()}) {
      if (layer == nullptr) continue;
      if (const Memtable::Version* version = (*layer)[family].Get(key, at)) {
        found(version->stored());
        return true;
      }
    }
    return false;
  }
  // Prefetches the memory that Find() will access for these records and about `bytes` of each.
  void PrefetchRecords(std::span<const std::string_view> keys, std::size_t bytes) const;
  bool StillValid(const ReadPoint& read_point) const {
    return ingest_started_.load(std::memory_order_acquire) < read_point.active_layer;
  }

  // The layers at one position, newest first and never empty. A Stack keeps their memory alive.
  struct Stack {
    raft::Position at;
    std::vector<std::shared_ptr<const Layer>> layers;
    Mutex* mutex = nullptr;  // guards the contents of the layers
  };
  // The result shows one position only until the next Write(). Unlike a View it cannot expire, so
  // what a command reads never depends on the timing of flushes.
  Stack Current() const;

  enum class Lifetime : std::uint8_t { kScan, kCheck, kBulk };  // kBulk never expires

  // A snapshot of the layers. The versions that it sees are not overwritten while it exists.
  class View {
   public:
    // `snapshot_rocksdb` takes the matching RocksDB snapshot, and may block. It is called again if
    // the view's active layer began to be ingested in the meantime.
    template <typename SnapshotRocksDb>
    View(std::shared_ptr<MemtableLayers> owner, SnapshotRocksDb snapshot_rocksdb,
         Lifetime lifetime = Lifetime::kScan)
        : owner_(std::move(owner)) {
      while (true) {
        const ReadPoint read_point = owner_->RegisterView(state_, lifetime);
        snapshot_rocksdb();
        if (owner_->StillValid(read_point)) return;
        owner_->UnregisterView(state_);
      }
    }
    ~View() { owner_->UnregisterView(state_); }
    View(const View&) = delete;
    View& operator=(const View&) = delete;

    raft::Position at() const { return state_->at; }
    // Returns nullopt if the view has expired. Views expire, oldest first, when those of their
    // kind retain more than their limit.
    std::optional<Stack> stack() const {
      const MutexLock lock(owner_->mutex_);
      if (state_->layers.empty()) return std::nullopt;
      return Stack{state_->at, state_->layers, &owner_->mutex_};
    }

   private:
    const std::shared_ptr<MemtableLayers> owner_;
    std::list<ViewState>::iterator state_;
  };

 private:
  struct ViewState {
    raft::Position at;
    std::vector<std::shared_ptr<const Layer>> layers;  // guarded by mutex_; empty once expired
    std::multiset<raft::Index>::iterator index_entry;
    Lifetime lifetime;
  };

  std::vector<std::shared_ptr<const Layer>> NewestFirst() const QUORATE_REQUIRES(mutex_);
  ReadPoint RegisterView(std::list<ViewState>::iterator& state, Lifetime lifetime);
  void UnregisterView(std::list<ViewState>::iterator state);
  void Put(std::span<const StoredChange> changes, raft::Index at, raft::Index newest_view)
      QUORATE_REQUIRES(mutex_);
  void PutGroup(std::span<const StoredChange> changes, raft::Index at, raft::Index newest_view)
      QUORATE_REQUIRES(mutex_);
  // Expires the views that retain too much memory. Moves their layers to `dropped`, for the caller
  // to free after it has released the lock.
  void ExpireOldViews(Lifetime kind, std::uint64_t max_bytes,
                      std::vector<std::shared_ptr<const Layer>>& dropped) QUORATE_REQUIRES(mutex_);

  Mutex batch_mutex_;  // locked before mutex_
  mutable Mutex mutex_;
  const std::uint64_t max_retained_bytes_;
  const std::uint64_t max_checked_bytes_;
  bool written_ahead_ QUORATE_GUARDED_BY(mutex_) = false;
  std::shared_ptr<Layer> active_ QUORATE_GUARDED_BY(mutex_) = std::make_shared<Layer>(1);
  std::shared_ptr<const Layer> frozen_ QUORATE_GUARDED_BY(mutex_);
  std::list<ViewState> views_ QUORATE_GUARDED_BY(mutex_);  // oldest first
  // The log index of each view.
  std::multiset<raft::Index> view_indexes_ QUORATE_GUARDED_BY(mutex_);
  std::array<EmptySpans, 2> empty_spans_;
  PublishedPosition applied_;
  // The number of the last layer whose ingestion has begun.
  std::atomic<std::uint64_t> ingest_started_{0};
};

}  // namespace quorate::storage
