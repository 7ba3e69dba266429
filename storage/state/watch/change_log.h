// The recent key changes, in log order, from which watches are served.
//
// This folder holds the state machine's part of watches. Reading order:
//
//   change_log.h        the recent changes, in memory
//   change_summary.h    where keys have changed before the log begins
//   change_recorder.h   fills the log while commands are executed
//   saved_changes.h     encodes the log's newest part, which survives a restart
//   watch_page.h        builds one response for a watcher, from the log or from history rows
//   page_builder.h      decides what a page holds, whatever the source of the changes
//   change_index.h      finds the changes of a narrow range in the log
//   history_page.h      finds the changes in the history rows, in order or by key
//   range_counter.h     keeps the counts of key ranges current with the log
//   key_counter.h       counts all keys with it, in steps
//   deleted_keys.h      finds the keys that were deleted since an index, for scans of the past
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "client/common/mutex.h"
#include "raft/types.h"
#include "storage/state/record.h"
#include "storage/state/values/deferred_values.h"
#include "storage/state/watch/change_summary.h"

namespace quorate::storage {

// The fields of a RecordHead that watchers see.
struct RecordMeta {
  raft::Index mod_index = 0;
  raft::Index create_index = 0;
  std::uint64_t version = 0;
  std::uint64_t lease = 0;
  friend bool operator==(const RecordMeta&, const RecordMeta&) = default;
};

inline std::optional<RecordMeta> WatchedMeta(const RecordHead* head) {
  if (head == nullptr) return std::nullopt;
  return RecordMeta{head->mod_index, head->create_index, head->version, head->lease};
}

struct KeyChange {
  raft::Index index = 0;  // the log index of the write
  std::string_view key;
  std::optional<std::string_view> value;     // nullopt if the key was deleted
  std::optional<std::string_view> previous;  // the previous value, if the write read it
  // Only for keys that have history, whose previous value is always known. Each is set if its
  // record exists.
  std::optional<RecordMeta> record{};
  std::optional<RecordMeta> previous_record{};
  // Takes the place of `previous` until it is loaded. Only the log sets it.
  DeferredValue* unread_previous = nullptr;
};

// Copies of a change's values that the log keeps instead of making its own. Each may be empty.
struct SharedValues {
  Bytes value{};
  Bytes previous{};
  // Replaces the previous value. Its size counts only once it is loaded, because commands delete
  // unread values faster than any watcher could follow. A load may therefore compact the log, and
  // must not outlive it.
  std::shared_ptr<DeferredValue> deferred{};
};

// The log is kept in memory, and starts empty after a snapshot install. The applier thread adds
// changes, and any thread may read concurrently.
class ChangeLog {
 public:
  // `start` is the last index that was applied before. The oldest changes are compacted away when
  // the log exceeds `max_bytes`. The newest entry of more than half that size does not count,
  // so that it displaces neither itself nor the whole log. That covers only a fixed amount of the
  // deferred values that are loaded for it.
  ChangeLog(raft::Index start, std::size_t max_bytes);

  // Adds all changes between `after` and the start. `earlier` summarizes those up to `after`. Must
  // be the first call.
  void Restore(raft::Index after, std::span<const KeyChange> changes, ChangeSummary earlier);

  // Must be called before each entry is applied. Indexes jump only where a restore or a recovery
  // starts a new incarnation. All indexes before the jump belong to the old one and count as
  // compacted. That includes the last surviving entry, because the restore itself ends sessions and
  // deletes their keys.
  void BeginEntry(raft::Index index) {
    if (index > last_entry_ + 1) CompactThrough(index - 1);
    last_entry_ = index;
  }
  // Changes must be added in order of their index.
  void Add(const KeyChange& change, const SharedValues& shared = {});

  // The memory in use.
  std::size_t bytes() const {
    const MutexLock lock(mutex_);
    return bytes_;
  }

  // The log is complete for all entries after this index.
  raft::Index compacted_through() const {
    const MutexLock lock(mutex_);
    return compacted_through_;
  }

  // Nothing is known about the changes up to this index, not even their summary.
  raft::Index summary_start() const {
    const MutexLock lock(mutex_);
    return forgotten_.start();
  }

  // Returns compacted_through() if that is above `after`, and the changes in between are known to
  // lie outside [first, last). Otherwise returns `after`. An empty `last` means no upper bound.
  raft::Index SkipUnchanged(std::string_view first, std::string_view last, raft::Index after) const;
  // Summarizes the changes up to `through` at least, all of which must have been added.
  ChangeSummary Summarize(raft::Index through) const;

  // Returns the lowest index after which the changes up to `through` take about `max_bytes` at
  // most.
  raft::Index StartOfTail(raft::Index through, std::size_t max_bytes) const;

  // Calls `visit` with each change in the index range (after, through], until it returns false. All
  // changes up to `through` must have been added already, because concurrent additions may be
  // skipped. The views in a KeyChange are valid only during the call. Returns false if a part of
  // the range has been compacted.
  template <typename Visit>
  bool ForEach(raft::Index after, raft::Index through, Visit visit) const {
    std::uint64_t number = 0;
    while (true) {
      const std::shared_ptr<const Block> block = NextBlock(after, number);
      if (block == nullptr) return compacted_through() <= after;
      number = block->number + 1;
      const std::size_t end = block->used.load(std::memory_order_acquire);
      for (std::size_t at = 0; at < end;) {
        const KeyChange change = block->Read(at);
        if (change.index > through) return compacted_through() <= after;
        if (change.index > after && !visit(change)) return compacted_through() <= after;
      }
    }
  }

 private:
  friend class ChangeIndex;

  // An append-only buffer of encoded changes. Readers need no lock for the first `used` bytes.
  struct Block {
    Block(std::uint64_t block_number, std::size_t capacity)
        : number(block_number), size(capacity), bytes(new char[capacity]) {}
    // Decodes the change at offset `at` and advances `at` past it.
    KeyChange Read(std::size_t& at) const;

    const std::uint64_t number;  // starts at 1
    const std::size_t size;
    const std::unique_ptr<char[]> bytes;
    std::atomic<std::size_t> used{0};
    std::atomic<raft::Index> last_index{0};  // of its newest change
    std::vector<SharedValues> shared;        // that its changes refer to; only the applier uses it
    std::size_t charged = 0;   // `size` plus those values; written under the log's lock
    std::size_t resident = 0;  // the part of `charged` that is in memory; guarded by that lock
  };

  using Blocks = std::deque<std::shared_ptr<Block>>;

  static void AddToSummary(const Blocks& blocks, raft::Index after, raft::Index through,
                           ChangeSummary& summary);
  // Returns the first block from `number` on that may have changes after index `after`, or null.
  std::shared_ptr<const Block> NextBlock(raft::Index after, std::uint64_t number) const;
  Block& BlockWithSpace(std::size_t bytes, raft::Index index);
  // Counts more bytes for the newest block, to which the entry at `index` is being added. Of these,
  // `unread` are not in memory.
  void Charge(std::size_t bytes, raft::Index index, std::size_t unread = 0)
      QUORATE_REQUIRES(mutex_);
  // Any thread may call it.
  void ChargeLoaded(std::uint64_t block_number, raft::Index index, std::size_t bytes);
  void KeepShared(const SharedValues& shared, raft::Index index);
  void CompactThrough(raft::Index index);
  // Drops the oldest blocks beyond the budget, but no part of the entry at `kept` or a later one.
  void Trim(raft::Index kept) QUORATE_REQUIRES(mutex_);

  // The size of the blocks that were allocated for one entry.
  struct EntrySize {
    raft::Index index = 0;
    std::size_t bytes = 0;
    std::size_t unread = 0;  // the part of `bytes` that was not in memory when it was added
  };

  const std::size_t max_bytes_;
  // Only the applier uses these fields, so they need no lock.
  Block* newest_ = nullptr;
  std::uint64_t last_number_ = 0;
  raft::Index last_entry_;

  mutable Mutex mutex_;
  EntrySize newest_entry_ QUORATE_GUARDED_BY(mutex_);
  EntrySize exempt_entry_ QUORATE_GUARDED_BY(mutex_);  // does not count towards `max_bytes_`
  Blocks blocks_ QUORATE_GUARDED_BY(mutex_);
  std::size_t bytes_ QUORATE_GUARDED_BY(mutex_) = 0;  // resident, of all blocks
  raft::Index compacted_through_ QUORATE_GUARDED_BY(mutex_);
  ChangeSummary forgotten_ QUORATE_GUARDED_BY(mutex_);  // up to `compacted_through_`
};

}  // namespace quorate::storage
