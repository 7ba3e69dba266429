// Finds runs of tombstones that are so long that even their first read would be slow.
#pragma once

#include <optional>

#include "storage/state/tombstones/reclaim_plan.h"
#include "storage/state/tombstones/slow_ranges.h"

namespace quorate::storage {

// Estimates the longest run from the samples, and reports it as if it had been read a few times. A
// table without a name stands for the memtable.
std::optional<SlowRange> FindLongRun(const TableInfos& tables);

}  // namespace quorate::storage
