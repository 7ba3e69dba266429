// Decides which key range of a column family is worth compacting to free disk space.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "storage/state/env/table_samples.h"

namespace quorate::storage {

inline constexpr int kLastLevel = 6;

// The result of one attempt to free space.
enum class ReclaimStep : std::uint8_t {
  kIdle,
  kCompacted,
  kBlocked,     // by a snapshot that still sees the garbage, or by another compaction
  kFailed,      // an I/O error, or not enough free space
  kNeedsFlush,  // the deletes are still in memory
  kSkipped,     // a DefragmentPass has left one table or range as it is
};

// One of RocksDB's table files.
struct TableInfo {
  std::string name;
  int level = 0;
  std::string first, last;  // keys, both inclusive
  std::uint64_t bytes = 0;
  std::uint64_t largest_sequence = 0;
  bool compacting = false;
  std::vector<Sample> samples;

  bool Overlaps(const TableInfo& other) const { return first <= other.last && other.first <= last; }
};

// Ordered by level, and level 0 from the newest table to the oldest.
using TableInfos = std::vector<TableInfo>;

struct KeySpan {
  std::string begin;
  std::optional<std::string> end;  // exclusive; nullopt means no upper bound
};

// Amounts are weights (EntryWeight), except for `free_bytes`.
struct ReclaimPolicy {
  // How much may be rewritten for each unit of deleted or overwritten data.
  std::uint64_t per_deleted = 0;
  std::uint64_t per_overwritten = 0;
  // Smaller amounts of garbage are ignored.
  std::uint64_t min_garbage = 0;
  std::uint64_t free_bytes = std::numeric_limits<std::uint64_t>::max();
  bool may_split = true;
  // Whether a long run of deleted records is compacted before anything reads it.
  bool anticipates_reads = false;
};

struct ReclaimPlan {
  KeySpan span;
  // True if the newer tables extend far beyond the span, so that compacting them into the last
  // level would rewrite everything below them. They are then first compacted into the level above
  // it, split at the span's ends.
  bool split = false;
  std::uint64_t output_bytes = 0;      // an estimate
  std::uint64_t largest_sequence = 0;  // of the input tables
};

// Returns the plan for the range with the most garbage among those that the policy allows, if any.
std::optional<ReclaimPlan> PlanReclaim(const TableInfos& tables, const ReclaimPolicy& policy);

// Returns a plan for `span` if it rewrites at most the weight `budget`, in addition to what the
// policy allows for the garbage.
std::optional<ReclaimPlan> PlanSpan(const TableInfos& tables, const KeySpan& span,
                                    std::uint64_t budget, const ReclaimPolicy& policy);

// Returns the tables of the given levels that overlap `span`, and the older ones that must be
// compacted with them into `last_level`.
std::vector<const TableInfo*> CompactionInputs(const TableInfos& tables, const KeySpan& span,
                                               int first_level, int last_level);

}  // namespace quorate::storage
