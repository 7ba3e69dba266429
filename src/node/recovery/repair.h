// Sets aside a database that the node cannot keep, when the log is intact. The node has lost no
// vote or entry, so it remains a member. It restarts with an empty database, and replays its log or
// installs a snapshot from a peer. These functions block on the disk.
//
// Files in the data directory:
//   DAMAGED        the generation of the corrupt database, and the reason
//   damaged/       the corrupt database, kept until the repair is complete
#pragma once

#include <string>

#include "base/file_system.h"
#include "base/result.h"
#include "raft/configuration.h"
#include "src/node/data_dir/data_dir.h"
#include "storage/state/state_machine.h"

namespace quorate::storage {

// Whether the cluster is established and has a voter other than `self`.
bool OthersHoldCopies(const raft::Configuration& configuration, raft::NodeId self);

// Records that the next start must not use the current database.
Status MarkDatabaseCorrupt(FileSystem& files, const DataDir& directory, const std::string& reason);
// Call at every start. Replaces a marked database with an empty one. Returns true while a repair is
// incomplete.
Result<bool> ReplaceCorruptDatabase(FileSystem& files, DataDir& directory,
                                    const OpenStateMachine& open);
// Frees the space of the database that was set aside.
Status RemoveCorruptDatabase(FileSystem& files, const DataDir& directory);
// Removes the mark and the corrupt database, after the state has been restored.
Status FinishDatabaseRepair(FileSystem& files, const DataDir& directory);

}  // namespace quorate::storage
