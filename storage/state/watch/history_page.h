// Builds a watcher's page from the history rows. It reads the changes in order while many of them
// are in the range, and otherwise finds them through the rows of the range's keys. Both ways give
// the same changes, parts and positions. A page found by key may only reach further.
#pragma once

#include "base/result.h"
#include "raft/types.h"
#include "storage/state/readable_state.h"
#include "storage/state/watch/watch_page.h"

namespace quorate::storage {

// The history must cover the range, and hold all changes after `after`.
Result<WatchProgress> FillPageFromRows(const ReadableState& state, const WatchedRange& range,
                                       raft::Index after, raft::Index through, EncodedPage& page,
                                       const PageLimits& limits);

}  // namespace quorate::storage
