// The RocksDB snapshots that readers use. RocksDB cannot list them, and a sweep must respect each.
#pragma once

#include <rocksdb/db.h>

#include <memory>
#include <vector>

#include "client/common/mutex.h"

namespace quorate::storage {

// It must not outlive its database.
using SharedSnapshot = std::shared_ptr<const rocksdb::Snapshot>;

// Readers of the same state share one snapshot. Thread-safe.
class SnapshotSet {
 public:
  SharedSnapshot Take(rocksdb::DB& db) {
    const MutexLock lock(mutex_);
    SharedSnapshot taken(db.GetSnapshot(), [&db](const auto* one) { db.ReleaseSnapshot(one); });
    std::erase_if(taken_, [](const auto& one) { return one.expired(); });
    SharedSnapshot newest = taken_.empty() ? nullptr : taken_.back().lock();
    if (newest && newest->GetSequenceNumber() == taken->GetSequenceNumber()) return newest;
    taken_.emplace_back(taken);
    return taken;
  }

  // Returns the current state, followed by all older ones that are in use, newest first.
  std::vector<SharedSnapshot> TakeAll(rocksdb::DB& db) {
    const SharedSnapshot current = Take(db);
    std::vector<SharedSnapshot> all;
    const MutexLock lock(mutex_);
    for (const auto& weak : taken_) {
      if (const SharedSnapshot one = weak.lock()) all.insert(all.begin(), one);
    }
    return all;
  }

 private:
  Mutex mutex_;
  std::vector<std::weak_ptr<const rocksdb::Snapshot>> taken_ QUORATE_GUARDED_BY(mutex_);
};

}  // namespace quorate::storage
