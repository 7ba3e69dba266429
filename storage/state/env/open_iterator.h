// The only place that opens RocksDB's iterators.
#pragma once

#include <rocksdb/iterator.h>
#include <rocksdb/options.h>
#include <rocksdb/version.h>

#include <memory>

namespace quorate::storage {

// `source` is a database, which needs a column family, or an SstFileReader. An iterator must not be
// used again after an error.
//
// Quorate writes no range tombstones. The code that handles them drops a read error at the start of
// a table, and skips the rest of that level (RocksDB #11782, fixed in 8.7).
template <typename Source, typename... ColumnFamily>
std::unique_ptr<rocksdb::Iterator> OpenIterator(Source& source, rocksdb::ReadOptions read,
                                                ColumnFamily&... family) {
  read.ignore_range_deletions = ROCKSDB_MAJOR < 9;
  return std::unique_ptr<rocksdb::Iterator>(source.NewIterator(read, &family...));
}

}  // namespace quorate::storage
