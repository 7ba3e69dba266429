// The dated backups of one cluster in a directory: their names and their retention.
//
//   quorate-CLUSTER-TIME-NUMBER.backup
//
// The index in the manifest determines the order, because clocks can be set back, and the numbers
// start again in an empty directory. The number only orders backups of the same index.
#pragma once

#include <cstddef>
#include <cstdint>
#include <ctime>
#include <string>
#include <vector>

#include "base/file_system.h"
#include "base/result.h"
#include "storage/files/manifest.h"

namespace quorate::tools {

struct PrunedBackups {
  std::vector<std::string> removed;   // paths
  std::vector<std::string> warnings;  // one for each file that is unusable or is not removed
};

// The caller must hold the directory's lock. Only regular files with this cluster's names are
// read or removed.
class BackupSeries {
 public:
  BackupSeries(storage::FileSystem& files, const std::string& directory, std::uint64_t cluster_id);

  // Removes the partial files of killed runs, and returns the path for the next backup.
  storage::Result<std::string> PrepareNext(std::time_t now);
  // Call this once that backup is complete. It keeps the new backup and the `keep` - 1 newest
  // others that pass verification, and removes those that are older than all of them. The newest
  // backup of each other incarnation stays too, because that cluster may still be in use.
  PrunedBackups Prune(std::size_t keep, const storage::Manifest& newest) const;

 private:
  std::vector<std::string> NewestFirst(std::uint64_t new_index, PrunedBackups& pruned) const;
  // Fails unless the file is a backup of this cluster.
  storage::Result<raft::SnapshotMark> ReadMark(const std::string& path) const;
  storage::Status Verify(const std::string& path) const;
  void Remove(const std::string& path, PrunedBackups& pruned) const;

  storage::FileSystem& files_;
  const std::string directory_;  // ends with a slash
  const std::uint64_t cluster_id_;
  std::vector<std::string> earlier_;  // the paths that PrepareNext() found, by ascending number
};

}  // namespace quorate::tools
