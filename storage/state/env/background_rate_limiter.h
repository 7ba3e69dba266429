// Limits the rate at which flushes and compactions write.
//
// The Raft log's fsyncs share the disk with flushes and compactions, and wait for the writes that
// are queued before them. Background writes are therefore slow by default, and get faster as the
// backlog grows.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/rate_limiter.h>

#include <atomic>
#include <cstdint>
#include <memory>

#include "client/common/mutex.h"

namespace quorate::storage {

// RocksDB starts a compaction at this number of level-0 files.
inline constexpr int kLevel0CompactionTrigger = 8;

// Counts the level-0 files in the column family of the records.
std::int64_t CountLevel0Files(rocksdb::DB& db);

// Thread-safe.
class BackgroundRateLimiter {
 public:
  BackgroundRateLimiter();

  // The limiter for the options of one database, which must be the one passed to the methods below.
  const std::shared_ptr<rocksdb::RateLimiter>& limiter() const { return limiter_; }
  // Sets the rate from the current backlog. It is called after each compaction.
  void Adjust(rocksdb::DB& db);
  // The result of CountLevel0Files() at the last Adjust(). Lock-free.
  std::int64_t level0_files() const { return level0_files_.load(std::memory_order_relaxed); }
  // RocksDB's estimate at the last Adjust(). Lock-free.
  std::uint64_t pending_compaction_bytes() const {
    return pending_compaction_bytes_.load(std::memory_order_relaxed);
  }
  // Raises the rate for a flush of `bytes`.
  void BeginFlush(rocksdb::DB& db, std::uint64_t bytes);
  // Switches to the maximum rate, because writes are waiting for the current flush.
  void Boost();
  void EndFlush(rocksdb::DB& db) { BeginFlush(db, 0); }
  // Raises the rate for sweeps that have `bytes` to write.
  void SetSweepBacklog(rocksdb::DB& db, std::uint64_t bytes);

 private:
  Mutex adjust_mutex_;  // keeps an older count from replacing a newer one
  std::atomic<std::int64_t> level0_files_{0};
  std::atomic<std::uint64_t> pending_compaction_bytes_{0};
  std::atomic<std::int64_t> flush_bytes_{0};
  std::atomic<std::int64_t> sweep_bytes_{0};
  std::shared_ptr<rocksdb::RateLimiter> limiter_;
};

}  // namespace quorate::storage
