// One pass over all tables, which measures their garbage and rewrites those that have enough.
//
// Samples weigh entries before compression, so they can miss garbage that takes most of the disk
// space. A pass reads every entry, and measures compressed bytes. It needs no memory of earlier
// passes, so repeating it writes no table, even after a restart or a snapshot install.
#pragma once

#include <cstdint>
#include <deque>
#include <stop_token>
#include <string>

#include "storage/state/db/engine.h"
#include "storage/state/tombstones/reclaim_plan.h"

namespace quorate::storage {

struct DefragmentPolicy {
  // A table or key range with a smaller share of garbage stays as it is.
  std::uint64_t min_garbage_percent = 0;
  // A rewrite that needs more than half of this is skipped.
  std::uint64_t free_bytes = 0;
};

// Covers the garbage that was flushed before its construction. Not thread-safe.
class DefragmentPass {
 public:
  explicit DefragmentPass(const Engine& engine);

  // Handles one table of values or one key range, and returns kIdle once none is left. Only
  // kBlocked leads to another attempt at the same one.
  ReclaimStep Run(const DefragmentPolicy& policy, const std::stop_token& stop);

 private:
  struct Range {
    Family family = Family::kRecords;
    KeySpan span;
    bool has_garbage = false;  // it was measured, and awaits its compaction
  };

  void AddRanges(Family family);
  void ListValueTables(const std::string& first, const std::string& last);
  ReclaimStep DefragmentValues(const TableInfo& table, const DefragmentPolicy& policy,
                               const std::stop_token& stop) const;
  bool HasGarbage(const Range& range, const DefragmentPolicy& policy,
                  const std::stop_token& stop) const;
  ReclaimStep Compact(const Range& range, const DefragmentPolicy& policy) const;

  const Engine& engine_;
  const std::uint64_t sequence_;
  // The remaining work.
  std::deque<TableInfo> value_tables_;
  std::deque<Range> ranges_;
};

}  // namespace quorate::storage
