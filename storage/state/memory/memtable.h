// The memtable: recently written records that have not been flushed to RocksDB yet.
//
// This folder holds the state machine's in-memory data structures. Reading order:
//
//   memtable.h                recent writes; db/memtable_layers.h stacks and locks the memtables
//   block_pool.h              the memory of flushed memtables, kept for the next ones
//   record_cache.h            a read cache of records that are in RocksDB
//   lookup_counter.h          the hits and misses of a cache
//   huge_pages.h prefetch.h   helpers that make memory access faster
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "client/common/mutex.h"
#include "raft/types.h"
#include "storage/state/memory/huge_pages.h"

namespace quorate::storage {

// A multi-version hash table whose keys never move. A new value overwrites the previous version in
// place, unless a view can still see that version. A deletion is a version without a value (a
// tombstone).
//
// The owner of the table provides the lock. All access except SortedRuns() must hold it for as long
// as Put() may be called. A key's text is immutable and needs no lock.
class Memtable {
 public:
  static constexpr raft::Index kNewest = std::numeric_limits<raft::Index>::max();

  // The value's bytes follow this header in memory. If `capacity` is 0, their address does.
  struct Version {
    Version* older;
    raft::Index at;      // the log index of the write
    std::uint32_t size;  // kDeleted for a tombstone
    std::uint32_t capacity;

    static constexpr std::uint32_t kDeleted = std::numeric_limits<std::uint32_t>::max();
    // Returns nullopt for a tombstone.
    std::optional<std::string_view> stored() const;
  };
  // The key's bytes follow this header in memory.
  struct Key {
    std::uint64_t hash;
    Version* newest;
    std::uint32_t size;

    std::string_view text() const;
    // Prefetches the headers and about `bytes` of key text and value.
    void PrefetchData(std::size_t bytes) const;
    // Returns the version that is visible at index `at`, or null if the key was first written
    // later.
    const Version* At(raft::Index at) const;
  };

  Memtable() = default;
  ~Memtable();

  // The hash has a random key in each process, so that clients cannot choose keys that collide.
  static std::uint64_t Hash(std::string_view key);
  // These prefetch the memory that Put() will access. For a batch of puts, prefetch all the slots
  // first and then all the keys. `bytes` is the size of the key plus the value.
  void PrefetchSlot(std::uint64_t hash) const;
  void PrefetchKey(std::uint64_t hash, std::size_t bytes) const;
  // Writes a version at index `at`. A `stored` of nullopt writes a tombstone. `newest_view` is the
  // index of the newest open view, or 0 if there is none.
  void Put(std::string_view key, std::uint64_t hash, raft::Index at,
           std::optional<std::string_view> stored, raft::Index newest_view);
  void Put(std::string_view key, raft::Index at, std::optional<std::string_view> stored,
           raft::Index newest_view) {
    Put(key, Hash(key), at, stored, newest_view);
  }
  // Like Put(), but keeps a reference to `stored` instead of a copy.
  void PutShared(std::string_view key, std::uint64_t hash, raft::Index at, const Bytes& stored,
                 raft::Index newest_view);
  // Returns null if this table has no version of the key at index `at`.
  const Version* Get(std::string_view key, raft::Index at = kNewest) const;

  std::uint64_t bytes() const { return bytes_; }
  bool empty() const { return keys_.empty(); }
  // The keys in insertion order.
  const std::vector<const Key*>& keys() const { return keys_; }

  // A key with its first 16 bytes as integers, so that most comparisons need not load the key.
  struct SortKey {
    std::array<std::uint64_t, 2> prefix;
    const Key* key;
  };
  using Run = std::vector<SortKey>;
  // Returns sorted runs that together hold each key once. The caller sorts the keys that were added
  // since the last call, without blocking Put(). `mutex` is the owner's lock, which the caller must
  // not hold.
  std::vector<std::shared_ptr<const Run>> SortedRuns(Mutex& mutex) const QUORATE_EXCLUDES(mutex);
  // Like SortedRuns(), but returns nullopt instead of waiting for another caller, or of sorting and
  // merging more than `max_keys` keys.
  std::optional<std::vector<std::shared_ptr<const Run>>> TrySortedRuns(Mutex& mutex,
                                                                       std::size_t max_keys) const
      QUORATE_EXCLUDES(mutex);
  static bool Less(const SortKey& a, const SortKey& b);
  static Run Merge(const Run& a, const Run& b);
  static SortKey MakeSortKey(const Key* key);

 private:
  // The shards grow independently, so that no put waits for a rehash of the whole table.
  static constexpr std::size_t kShards = 64;
  struct Slot {
    std::uint64_t hash;
    Key* key;
  };
  struct Shard {
    std::vector<Slot> slots;  // the size is a power of two; at most half are used
    std::size_t used = 0;
  };

  static std::size_t ShardOf(std::uint64_t hash) { return hash >> 58; }
  // Returns the slot that holds the key, or the empty slot where it belongs.
  static std::size_t FindSlot(const Shard& shard, std::uint64_t hash, std::string_view key);
  void Grow(Shard& shard);
  // Returns the key's newest version, which no view sees and which has space for `size` bytes.
  Version& WritableVersion(std::string_view key, std::uint64_t hash, std::size_t size,
                           raft::Index newest_view);
  // Returns false, and changes nothing, if that would move more than `max_keys` keys.
  bool SortNewKeys(Mutex& mutex, std::size_t max_keys) const QUORATE_REQUIRES(sort_mutex_);
  void OpenBlock();
  char* Allocate(std::size_t bytes);
  Key* NewKey(std::uint64_t hash, std::string_view key);
  Version* NewVersion(std::size_t size);

  std::array<Shard, kShards> shards_;
  std::vector<const Key*> keys_;

  // The arena for keys and versions. Its memory is freed only with the table.
  std::vector<std::unique_ptr<char[]>> blocks_;
  std::vector<HugePages> huge_blocks_;
  std::vector<Bytes> shared_values_;
  char* free_ = nullptr;
  std::size_t free_bytes_ = 0;
  std::uint64_t bytes_ = 0;

  mutable Mutex sort_mutex_;  // locked before the owner's lock
  mutable std::vector<std::shared_ptr<const Run>> runs_ QUORATE_GUARDED_BY(sort_mutex_);
  // How many of keys_ are in runs_.
  mutable std::size_t sorted_keys_ QUORATE_GUARDED_BY(sort_mutex_) = 0;
};

}  // namespace quorate::storage
