// The file in a database's directory that carries recent changes across a restart.
//
// A restarted node replays only the entries after its last flush. Without this file, a watcher that
// is one entry behind that flush could not resume. The file is an optimization: it is not synced
// and not part of snapshots, and a missing or corrupt one only shortens the history.
#pragma once

#include "raft/types.h"
#include "storage/state/db/engine.h"
#include "storage/state/db/memtable_layers.h"
#include "storage/state/watch/change_log.h"

namespace quorate::storage {

// Must be called before the flush of `layer` becomes durable.
void WriteRecentChangesFile(const Engine& engine, const ChangeLog& log, const Layer& layer,
                            std::size_t max_bytes);
// The `max_bytes` for the flush of a layer.
std::size_t RecentChangesBytes(std::uint64_t layer_bytes, std::uint64_t memtable_bytes);

// `log` must be empty, and start at `applied`.
void ReadRecentChangesFile(const Engine& engine, raft::Index applied, ChangeLog& log);

}  // namespace quorate::storage
