#include "storage/state/values/sweep_plan.h"

namespace quorate::storage {
namespace {

// These limit a sweep of several tables.
constexpr std::uint64_t kMaxSweepOutput = 32 << 20;
constexpr std::uint64_t kMaxSweepGarbage = 256 << 20;
constexpr std::size_t kMaxSweptTables = 32;
// Having one table fewer is worth rewriting this much.
constexpr double kTableWeight = 1 << 20;
// A neighbour joins a sweep if its garbage would be due at this multiple. Tables would otherwise
// shrink with each sweep, and become too many to keep open.
constexpr double kNeighbourFactor = 1.75;

double GainOf(const ValueAmounts& amounts, const SweepPolicy& policy, double factor = 1) {
  const double allowed = policy.per_deleted * static_cast<double>(amounts.deleted) +
                         policy.per_overwritten * static_cast<double>(amounts.overwritten);
  return factor * allowed - static_cast<double>(amounts.live);
}

// Adds the table at either end of the plan, unless that exceeds a limit.
bool TryExtend(SweepPlan& plan, std::span<const ValueAmounts> tables, std::size_t table,
               const SweepPolicy& policy) {
  if (tables[table].corrupt) return false;
  const ValueAmounts sum = plan.amounts + tables[table];
  const std::size_t count = plan.end - plan.begin;
  const bool too_large =
      sum.live > kMaxSweepOutput || sum.garbage() > kMaxSweepGarbage || count == kMaxSweptTables;
  if ((count > 0 && too_large) || sum.live_disk_bytes > policy.free_bytes / 2) return false;
  plan.amounts = sum;
  table == plan.end ? ++plan.end : --plan.begin;
  return true;
}

void AddNeighbours(SweepPlan& plan, std::span<const ValueAmounts> tables,
                   const SweepPolicy& policy) {
  const auto joins = [&](std::size_t table) {
    return GainOf(tables[table], policy, kNeighbourFactor) > 0 &&
           TryExtend(plan, tables, table, policy);
  };
  for (bool grown = true; grown;) {
    grown =
        (plan.begin > 0 && joins(plan.begin - 1)) || (plan.end < tables.size() && joins(plan.end));
  }
}

}  // namespace

std::optional<SweepPlan> PlanSweep(std::span<const ValueAmounts> tables,
                                   const SweepPolicy& policy) {
  SweepPlan best;
  double best_gain = 0;
  for (std::size_t begin = 0; begin < tables.size(); ++begin) {
    SweepPlan plan{begin, begin};
    while (plan.end < tables.size() && TryExtend(plan, tables, plan.end, policy)) {
      const auto merged = static_cast<double>(plan.end - begin - 1);
      const double gain = GainOf(plan.amounts, policy) + merged * kTableWeight;
      if (gain <= best_gain) continue;
      best = plan;
      best_gain = gain;
    }
  }
  if (best.begin == best.end) return std::nullopt;
  AddNeighbours(best, tables, policy);
  return best;
}

std::uint64_t SweepBacklog(std::span<const ValueAmounts> tables, const SweepPolicy& policy) {
  std::uint64_t bytes = 0;
  for (const ValueAmounts& table : tables) {
    if (!table.corrupt && GainOf(table, policy) > 0) bytes += table.live_disk_bytes;
  }
  return bytes;
}

}  // namespace quorate::storage
