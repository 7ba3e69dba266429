// The file APPLY_STOPPED, in which a process that stops applying entries informs the next one.
// These functions block on the disk.
#pragma once

#include <cstdint>
#include <optional>

#include "base/file_system.h"
#include "base/result.h"
#include "raft/types.h"
#include "src/node/data_dir/data_dir.h"

namespace quorate::storage {

struct ApplyStop {
  std::uint32_t generation = 0;  // of the database
  raft::Index applied = 0;       // the next entry failed
  raft::Index served = 0;        // the node has never served a later state
};

Status WriteApplyStop(FileSystem& files, const DataDir& directory, const ApplyStop& stop);
// Call at every start. It removes the file, because this process may get further. A record that is
// unreadable, or is about a replaced database, counts as none.
Result<std::optional<ApplyStop>> TakeApplyStop(FileSystem& files, const DataDir& directory);

}  // namespace quorate::storage
