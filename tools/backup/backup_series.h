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
#include <optional>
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
  // others that pass verification, and removes those that are older than all of them. Only files of
  // the same incarnation count, because another one may still be in use.
  PrunedBackups Prune(std::size_t keep, const storage::Manifest& newest) const;

 private:
  // Warns of each file that it leaves out.
  std::vector<std::string> OwnNewestFirst(const storage::Manifest& newest,
                                          PrunedBackups& pruned) const;
  // Returns the index of a backup that `newest` may replace, or nullopt for an empty file. Any
  // other file may be valuable, and the error says why.
  storage::Result<std::optional<raft::Index>> ReadOwnIndex(const std::string& path,
                                                           const storage::Manifest& newest) const;

  storage::FileSystem& files_;
  const std::string directory_;  // ends with a slash
  const std::uint64_t cluster_id_;
  std::vector<std::string> earlier_;  // the paths that PrepareNext() found, by ascending number
};

}  // namespace quorate::tools
