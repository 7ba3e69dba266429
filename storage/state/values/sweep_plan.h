// Decides which tables of separate values are worth rewriting without their garbage.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <vector>

namespace quorate::storage {

// The contents of one or more tables. The first three amounts are weights (EntryWeight).
struct ValueAmounts {
  std::uint64_t live = 0;
  std::uint64_t overwritten = 0;
  std::uint64_t deleted = 0;
  std::uint64_t live_disk_bytes = 0;
  bool corrupt = false;  // no plan includes such a table

  std::uint64_t garbage() const { return overwritten + deleted; }
  ValueAmounts operator+(const ValueAmounts& other) const {
    return {live + other.live, overwritten + other.overwritten, deleted + other.deleted,
            live_disk_bytes + other.live_disk_bytes};
  }
};

struct SweepPolicy {
  // How much may be rewritten for each unit of deleted or overwritten data.
  double per_deleted = 0;
  double per_overwritten = 0;
  std::uint64_t free_bytes = std::numeric_limits<std::uint64_t>::max();
  // Whether a flush may be requested to turn values into garbage.
  bool may_flush = true;
};

// The adjacent tables [begin, end) become one.
struct SweepPlan {
  std::size_t begin = 0;
  std::size_t end = 0;
  ValueAmounts amounts{};
};

// Returns disjoint plans, the most profitable first. `tables` are in log order. Small tables are
// merged even if they have no garbage.
std::vector<SweepPlan> PlanSweeps(std::span<const ValueAmounts> tables, const SweepPolicy& policy);
// The bytes that all sweeps which are due would write.
std::uint64_t SweepBacklog(std::span<const ValueAmounts> tables, const SweepPolicy& policy);

}  // namespace quorate::storage
