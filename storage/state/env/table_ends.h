// Protects an ingestion from read errors.
//
// RocksDB reads the first and last key of a new table without checking for errors (#12042, fixed in
// 8.9). It then ingests the table with an empty key range, which loses its keys, or crashes. These
// few blocks are therefore read and checked first, and the file layer serves them from memory.
#pragma once

#include <rocksdb/options.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>

namespace quorate::storage {

// Affects the current thread's reads through PageCacheEnv(). Instances must not be nested.
class TableEnds {
 public:
  TableEnds() { current_ = this; }
  ~TableEnds() { current_ = nullptr; }
  TableEnds(const TableEnds&) = delete;
  TableEnds& operator=(const TableEnds&) = delete;

  static TableEnds* Current() { return current_; }  // may be null

  rocksdb::Status Load(const rocksdb::Options& options, const std::string& path);

  // For the file layer. TryRead() returns false unless Load() has made the same read.
  bool TryRead(const std::string& path, std::uint64_t offset, std::size_t size, char* to) const;
  void OnRead(const std::string& path, std::uint64_t offset, std::string_view bytes);

 private:
  static inline thread_local TableEnds* current_ = nullptr;
  bool loading_ = false;
  std::map<std::tuple<std::string, std::uint64_t, std::size_t>, std::string> reads_;
};

}  // namespace quorate::storage
