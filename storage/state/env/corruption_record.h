// The corruption that background work has found in a database. The database stays in use, and the
// server decides when to replace it.
#pragma once

#include <rocksdb/db.h>

#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/common/mutex.h"

namespace quorate::storage {

// Thread-safe.
class CorruptionRecord {
 public:
  // Makes findings survive a restart, through a marker file in the directory of `db`. If an earlier
  // process left that file, this call verifies all tables, and removes the file if they are intact.
  void Recover(rocksdb::DB& db);

  // Both ignore all errors other than corruption.
  void Note(const rocksdb::Status& status);
  void Note(const Error& error);
  // Finds the corrupt ones among the input tables of a compaction that has met corruption.
  void ExamineTables(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family,
                     const std::vector<std::string>& names);

  // The first finding, or an empty string.
  std::string reason() const;
  // True if a compaction of the table with this file name would fail again.
  bool Affects(const std::string& table) const;

 private:
  void WriteMarker() const;

  mutable Mutex mutex_;
  std::string reason_ QUORATE_GUARDED_BY(mutex_);
  std::set<std::string> tables_ QUORATE_GUARDED_BY(mutex_);
  std::string marker_path_ QUORATE_GUARDED_BY(mutex_);  // empty before Recover()
};

}  // namespace quorate::storage
