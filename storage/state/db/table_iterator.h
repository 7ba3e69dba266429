// A RocksDB iterator that owns the bound at which it ends, and can serve several ranges.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "storage/state/db/engine.h"
#include "storage/state/env/open_iterator.h"
#include "storage/state/key_order.h"

namespace quorate::storage {

class TableIterator {
 public:
  // It stops at `end` when it moves in `order`, and has no bound in the other direction.
  TableIterator(const Engine& engine, Family family, const rocksdb::ReadOptions& read,
                std::string_view end, KeyOrder order)
      : engine_(engine), family_(family), end_(end), bound_(end_), read_(read) {
    auto& bound = order.descending ? read_.iterate_lower_bound : read_.iterate_upper_bound;
    if (!end.empty()) bound = &bound_;
    Open();
  }
  TableIterator(const TableIterator&) = delete;
  TableIterator& operator=(const TableIterator&) = delete;

  rocksdb::Iterator& rows() const { return *rows_; }

  // A seek must follow these two. RocksDB lets a bound change, but neither appear nor disappear.
  bool TrySetBound(std::string_view end) {
    if (end.empty() != end_.empty()) return false;
    bound_ = end_.assign(end);
    return true;
  }
  // Without a snapshot, the iterator may then also see newer flushes.
  void SetFillsCache(bool fills) {
    if (std::exchange(read_.fill_cache, fills) != fills) Open();
  }

 private:
  void Open() { rows_ = OpenIterator(*engine_.db, read_, engine_.Of(family_)); }

  const Engine& engine_;
  const Family family_;
  std::string end_;
  rocksdb::Slice bound_;
  rocksdb::ReadOptions read_;
  std::unique_ptr<rocksdb::Iterator> rows_;
};

// Keeps the iterator of a closed cursor for the next one. Opening an iterator and loading a block
// of each table costs far more than the rest of a short range.
struct SpareIterator {
  std::unique_ptr<TableIterator> iterator;
  // The iterator has all layers before this one, and is outdated once that layer is dropped.
  std::uint64_t oldest_layer = 0;
};

}  // namespace quorate::storage
