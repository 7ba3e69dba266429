// Sizes the base level of a column family: the level into which RocksDB compacts level 0.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>

namespace quorate::storage {

// The initial and largest value of RocksDB's max_bytes_for_level_base.
inline constexpr std::uint64_t kBaseLevelBytes = 1 << 30;

// With random keys, every compaction of level 0 rewrites the whole base level. If a flush holds few
// keys, as it does with long values, the base level must be small too. Otherwise the cost of a
// write grows with the number of stored keys. Not thread-safe.
class BaseLevel {
 public:
  // Call this after each flush, with the size of the table that it added to `family`.
  rocksdb::Status OnFlush(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family,
                          std::uint64_t table_bytes);

 private:
  std::uint64_t flush_bytes_ = 0;  // the largest recent table, which decays with each flush
};

}  // namespace quorate::storage
