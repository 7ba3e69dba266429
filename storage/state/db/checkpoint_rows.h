// Selects the rows of a checkpoint that a backup holds. It leaves out what AdoptDatabase() would
// remove or make unreadable: sessions with their keys and replies, and the history's changes.
#pragma once

#include <memory>
#include <string>

#include "storage/state/db/database.h"
#include "storage/state/db/engine.h"
#include "storage/state/live_rows.h"

namespace quorate::storage {

// The checkpoint in `directory` is open from the first read until the last block or an error.
// `origin` is the database that it was made of. If that is still open, it lends its block cache and
// learns of corruption.
std::unique_ptr<LiveRows> MakeCheckpointRows(std::string directory, const DatabaseOptions& options,
                                             std::weak_ptr<const Engine> origin);

}  // namespace quorate::storage
