// The column family of the separate values.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "client/common/mutex.h"
#include "storage/state/values/value_reference.h"

namespace quorate::storage {

// Each flush adds a table whose names follow all earlier ones, so the tables never overlap and need
// no compaction. Thread-safe.
class ValueStore {
 public:
  static constexpr const char* kFamilyName = "values";

  // While this exists, the calling thread's compactions drop the values whose names it selects.
  // They disappear from RocksDB's snapshots too.
  class Sweep {
   public:
    explicit Sweep(std::function<bool(std::string_view name)> selects);
    ~Sweep();
    Sweep(const Sweep&) = delete;
    Sweep& operator=(const Sweep&) = delete;

   private:
    const std::function<bool(std::string_view)> selects_;
  };

  static rocksdb::ColumnFamilyOptions OptionsFrom(rocksdb::ColumnFamilyOptions of_records);

  // Takes ownership of `family`, which is null if the database has none yet.
  ValueStore(rocksdb::DB& db, rocksdb::ColumnFamilyOptions options,
             rocksdb::ColumnFamilyHandle* family);

  // Null until the first value is separated, because older releases cannot open a third family.
  rocksdb::ColumnFamilyHandle* family() const { return family_.load(std::memory_order_acquire); }
  // Does nothing if the family exists. Only the flushing thread calls it.
  rocksdb::Status CreateFamily();

  // Sets `record` to the whole record that the key or past row `name` refers to. A missing value is
  // corruption, unless the reference was read without a snapshot and has since been replaced.
  rocksdb::Status Resolve(Family holder, std::string_view name, const ValueReference& reference,
                          const rocksdb::ReadOptions& read, std::string& record) const;
  // Reads the value with an encoded ValueName and discards it. Returns its size, or 0 on an error.
  std::size_t Touch(std::string_view name) const;
  // The names of the last values that Resolve() did not find. Some may have been swept as garbage.
  std::deque<std::string> missing() const;

 private:
  void NoteMissing(std::string name) const;

  mutable Mutex missing_mutex_;
  mutable std::deque<std::string> missing_ QUORATE_GUARDED_BY(missing_mutex_);
  rocksdb::DB& db_;
  const rocksdb::ColumnFamilyOptions options_;
  std::unique_ptr<rocksdb::ColumnFamilyHandle> owned_;
  std::atomic<rocksdb::ColumnFamilyHandle*> family_;
};

}  // namespace quorate::storage
