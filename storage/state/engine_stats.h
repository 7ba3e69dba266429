// Statistics of the storage engine, for metrics.
#pragma once

#include <cstdint>

namespace quorate::storage {

// Since the database was opened.
struct CacheLookups {
  std::uint64_t hits = 0;
  std::uint64_t misses = 0;
};

struct EngineStats {
  CacheLookups record_cache{};  // by gets of keys that are in no memtable
  CacheLookups block_cache{};   // by reads of single keys that reach RocksDB
  std::uint64_t pending_compaction_bytes = 0;
};

}  // namespace quorate::storage
