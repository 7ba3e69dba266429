#include "storage/state/env/base_level.h"

#include <algorithm>
#include <string>

namespace quorate::storage {
namespace {

// The level holds the input of eight compactions of level 0. A smaller one would have to be merged
// into the last level too often.
constexpr std::uint64_t kFlushesInBaseLevel = 64;
// The level also holds at least this fraction of the family. Below a tenth, RocksDB would add a
// further level, which slows down reads and would fill with garbage once flushes grow again.
constexpr std::uint64_t kMaxLevelRatio = 4;
// Rewriting this much takes only milliseconds.
constexpr std::uint64_t kMinBaseLevelBytes = 256 << 10;
// A large flush loses an eighth of its weight with each later one.
constexpr std::uint64_t kFlushDecay = 8;

}  // namespace

// A change syncs RocksDB's manifest and options, so it must at least halve or double the size.
rocksdb::Status BaseLevel::OnFlush(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family,
                                   std::uint64_t table_bytes) {
  flush_bytes_ = std::max(table_bytes, flush_bytes_ - flush_bytes_ / kFlushDecay);
  std::uint64_t family_bytes = 0;
  db.GetIntProperty(&family, rocksdb::DB::Properties::kLiveSstFilesSize, &family_bytes);
  const std::uint64_t wanted = std::max(
      {kFlushesInBaseLevel * flush_bytes_, family_bytes / kMaxLevelRatio, kMinBaseLevelBytes});
  const std::uint64_t current = db.GetOptions(&family).max_bytes_for_level_base;
  const bool grows = wanted > 2 * current && current < kBaseLevelBytes;
  const bool shrinks = 2 * wanted < std::min(current, family_bytes);
  if (!grows && !shrinks) return {};
  const std::string bytes = std::to_string(std::min(wanted, kBaseLevelBytes));
  return db.SetOptions(&family, {{"max_bytes_for_level_base", bytes}});
}

}  // namespace quorate::storage
