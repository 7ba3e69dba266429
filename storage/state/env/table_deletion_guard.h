// Stops RocksDB from deleting its valid manifest, and table files that the manifest may still name.
#pragma once

#include <rocksdb/file_system.h>

#include <memory>
#include <string>
#include <vector>

namespace quorate::storage {

// While a guard exists, the current thread's deletions of .sst files are recorded instead of
// executed. RocksDB deletes a new table if the sync of its manifest fails. The manifest entry may
// have reached the disk anyway, and then the database could not be opened again. Engine::GoOn()
// later deletes the files that no manifest names. Guards must not be nested.
class TableDeletionGuard {
 public:
  TableDeletionGuard();
  ~TableDeletionGuard();
  TableDeletionGuard(const TableDeletionGuard&) = delete;
  TableDeletionGuard& operator=(const TableDeletionGuard&) = delete;

  // The paths that RocksDB has tried to delete.
  const std::vector<std::string>& kept() const { return kept_; }

 private:
  mutable std::vector<std::string> kept_;
};

// Wraps `files`. A guard affects only databases that use this wrapper.
std::shared_ptr<rocksdb::FileSystem> WithTableDeletionGuard(
    const std::shared_ptr<rocksdb::FileSystem>& files);

}  // namespace quorate::storage
