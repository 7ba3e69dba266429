// Executes the plans of tombstones/reclaim_plan.h.
#pragma once

#include <cstdint>
#include <limits>

#include "storage/state/db/engine.h"
#include "storage/state/tombstones/reclaim_plan.h"

namespace quorate::storage {

// The value of ReclaimPolicy::may_split for a family with these tables.
bool MaySplit(const TableInfos& tables);
// A compaction keeps everything that a snapshot can see.
bool HasSnapshotBefore(const Engine& engine, std::uint64_t sequence);

// Only the `reclaim` thread compacts spans, because the engine has one TableSplitter.
class SpanCompactor {
 public:
  // Tables of level 0 that are newer than `max_sequence` are left alone.
  SpanCompactor(const Engine& engine, Family family,
                std::uint64_t max_sequence = std::numeric_limits<std::uint64_t>::max())
      : engine_(engine), family_(family), max_sequence_(max_sequence) {}

  // The tables that it may compact, without samples.
  TableInfos Tables() const;
  ReclaimStep Execute(const ReclaimPlan& plan) const;

 private:
  ReclaimStep Compact(const KeySpan& span, int first_level, int last_level) const;

  const Engine& engine_;
  const Family family_;
  const std::uint64_t max_sequence_;
};

}  // namespace quorate::storage
