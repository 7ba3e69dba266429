// A new cluster from a backup.
#pragma once

#include <memory>
#include <string>

#include "base/file_system.h"
#include "base/result.h"
#include "src/node/data_dir/data_dir.h"
#include "storage/log/log.h"
#include "storage/state/db/database.h"

namespace quorate::storage {

// A new incarnation starts at the held feature version, which must not be below that of its data.
// `hold` is raft::Options::feature_hold.
Status ValidateFeatureHold(std::uint32_t hold, const raft::Configuration& previous);

// First boot of a node from a backup ("-": from stdin): makes its directory as DataDir::Bootstrap()
// does, holding the backup's state under `configuration` (which has no incarnation yet: the first
// leader draws a new one, so tokens of the old cluster are DIVERGED). Verifies the backup first.
// kExists: the directory is in use; nothing is changed. A crash half way leaves what Bootstrap()
// accepts again.
Result<std::unique_ptr<DataDir>> RestoreBackup(FileSystem& files, const std::string& backup_path,
                                               const std::string& path,
                                               const DataDir::Expected& expected, raft::Uuid uuid,
                                               const LogOptions& log_options,
                                               const raft::Configuration& configuration,
                                               const DatabaseOptions& database,
                                               std::uint32_t feature_hold = 0);

}  // namespace quorate::storage
