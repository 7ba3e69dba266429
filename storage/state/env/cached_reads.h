// The options for a point read whose block is unlikely to be needed again.
#pragma once

#include <rocksdb/options.h>

namespace quorate::storage {

// The record cache answers the next read of the same key, so caching the whole block mostly costs
// time and memory. A sample of the reads still does, which admits hot blocks. In recent versions of
// RocksDB, indexes and filters also depend on that.
inline rocksdb::ReadOptions CachedReadOptions() {
  constexpr unsigned kSampleInterval = 17;
  thread_local unsigned reads = 0;
  rocksdb::ReadOptions read;
  read.fill_cache = reads++ % kSampleInterval == 0;
  return read;
}

}  // namespace quorate::storage
