// The newest part of a ChangeLog as bytes, so that watchers can resume after a restart.
//
//   after u64 | through u64 | changes | crc32c u32
//   change:  index varint | key | value | previous value
//   text:    its length + 1 as a varint, or 0 if it is absent | bytes
//
// The metadata of a change precedes it as a change with the highest possible index, which earlier
// releases skip. Its two values hold the fields of the two RecordMeta as varints.
//
// The ChangeSummary up to `after` comes first, as changes with the second highest index, which
// earlier releases skip too. The first has only a previous value: the summary's start as a varint.
// Each of the others is a span: its first key, its last key, and its index as a varint.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "raft/types.h"
#include "storage/state/history_status.h"
#include "storage/state/watch/change_log.h"

namespace quorate::storage {

// Encodes the last whole entries up to `through` that fit into about `max_bytes`, and a summary of
// the earlier ones. It reads their previous values, which a sweep may drop before the restart.
// If `history` has all those changes, it instead starts after the last unread value. Thread-safe.
std::string SaveChanges(const ChangeLog& log, raft::Index through, std::size_t max_bytes,
                        const HistoryStatus& history = {});

// Makes the saved changes up to `applied` the past of `log`, which must be empty and start at
// `applied`. Does nothing if `saved` is corrupt or would leave a gap.
void RestoreChanges(std::string_view saved, raft::Index applied, ChangeLog& log);

}  // namespace quorate::storage
