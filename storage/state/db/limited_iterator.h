// Makes a MergedCursor obey the SkipLimit of its thread.
#pragma once

#include <rocksdb/db.h>

#include <memory>
#include <string_view>

#include "storage/state/db/engine.h"
#include "storage/state/readable_state.h"

namespace quorate::storage {

// Returns a plain RocksDB iterator if the thread has no SkipLimit.
std::unique_ptr<rocksdb::Iterator> NewLimitedIterator(const Engine& engine, Family family,
                                                      rocksdb::ReadOptions read);

// Counts a memtable's tombstone against the limit of the cursor that owns `iterator`. Returns false
// if the cursor must end there. A cursor from before the thread's SkipLimit must not call it.
bool MaySkipTombstone(rocksdb::Iterator& iterator, std::string_view name);

}  // namespace quorate::storage
