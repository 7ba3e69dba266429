// Overlaps the reads of a transaction that names many keys, before it is executed.
#pragma once

#include "client/proto/wire.pb.h"
#include "storage/state/db/state_reader.h"
#include "storage/state/history_status.h"

namespace quorate::storage {

// Loads the keys into the page cache, unless a sample shows that they are there. Errors are left
// to the command's own reads.
void LoadNamedKeys(const StateReader& reader, const HistoryStatus& history,
                   const wire::Command& command);

}  // namespace quorate::storage
