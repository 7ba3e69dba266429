// The corruption that background work has found in a database. The database stays in use, and the
// server decides when to replace it.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/common/mutex.h"
#include "storage/state/malformed_records.h"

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
  void ExamineTables(rocksdb::DB& db, const std::vector<std::string>& names);
  // Records an input of such a compaction without reading it.
  void NoteFailedInput(const std::string& table);

  // Reads all files again. If they are intact, it forgets the findings from before the call, and
  // returns false. A malformed record or a lost value counts as recurring.
  bool Recurs(rocksdb::DB& db, const std::function<bool()>& has_lost_value);

  // The first finding, or an empty string.
  std::string reason() const;
  // True if a compaction of the table with this file name would fail again.
  bool Affects(const std::string& table) const;

 private:
  bool CompactionsKeepFailing() const QUORATE_REQUIRES(mutex_);
  void Forget(std::uint64_t verified_findings);
  void UpdateMarker();

  const std::uint64_t malformed_before_ = malformed_records;
  Mutex marker_mutex_;  // locked before mutex_
  mutable Mutex mutex_;
  std::string reason_ QUORATE_GUARDED_BY(mutex_);
  std::set<std::string> tables_ QUORATE_GUARDED_BY(mutex_);
  std::string latest_ QUORATE_GUARDED_BY(mutex_);
  std::uint64_t findings_ QUORATE_GUARDED_BY(mutex_) = 0;
  std::set<std::string> failed_inputs_ QUORATE_GUARDED_BY(mutex_);
  std::multiset<std::string> forgotten_inputs_ QUORATE_GUARDED_BY(mutex_);
  std::string marker_path_ QUORATE_GUARDED_BY(marker_mutex_);  // empty before Recover()
};

}  // namespace quorate::storage
