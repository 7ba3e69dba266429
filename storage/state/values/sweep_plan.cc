#include "storage/state/values/sweep_plan.h"

#include <algorithm>
#include <functional>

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
                   const std::vector<bool>& taken, const SweepPolicy& policy) {
  const auto joins = [&](std::size_t table) {
    return !taken[table] && GainOf(tables[table], policy, kNeighbourFactor) > 0 &&
           TryExtend(plan, tables, table, policy);
  };
  for (bool grown = true; grown;) {
    grown =
        (plan.begin > 0 && joins(plan.begin - 1)) || (plan.end < tables.size() && joins(plan.end));
  }
}

struct SweepCandidate {
  SweepPlan plan;
  double gain = 0;
};

// The best plan that starts at `begin`. Its gain is 0 if none pays.
SweepCandidate BestSweepFrom(std::size_t begin, std::span<const ValueAmounts> tables,
                             const SweepPolicy& policy) {
  SweepCandidate best;
  SweepPlan plan{begin, begin};
  while (plan.end < tables.size() && TryExtend(plan, tables, plan.end, policy)) {
    const auto merged = static_cast<double>(plan.end - begin - 1);
    const double gain = GainOf(plan.amounts, policy) + merged * kTableWeight;
    if (gain > best.gain) best = {plan, gain};
  }
  return best;
}

}  // namespace

std::vector<SweepPlan> PlanSweeps(std::span<const ValueAmounts> tables, const SweepPolicy& policy) {
  std::vector<SweepCandidate> candidates;
  for (std::size_t begin = 0; begin < tables.size(); ++begin) {
    const SweepCandidate candidate = BestSweepFrom(begin, tables, policy);
    if (candidate.gain > 0) candidates.push_back(candidate);
  }
  std::ranges::stable_sort(candidates, std::greater(), &SweepCandidate::gain);
  std::vector<SweepPlan> plans;
  std::vector<bool> taken(tables.size());
  const auto at = [&](std::size_t i) { return taken.begin() + static_cast<std::ptrdiff_t>(i); };
  for (SweepCandidate& candidate : candidates) {
    SweepPlan& plan = candidate.plan;
    if (std::find(at(plan.begin), at(plan.end), true) != at(plan.end)) continue;
    AddNeighbours(plan, tables, taken, policy);
    std::fill(at(plan.begin), at(plan.end), true);
    plans.push_back(plan);
  }
  return plans;
}

std::uint64_t SweepBacklog(std::span<const ValueAmounts> tables, const SweepPolicy& policy) {
  std::uint64_t bytes = 0;
  for (const ValueAmounts& table : tables) {
    if (!table.corrupt && GainOf(table, policy) > 0) bytes += table.live_disk_bytes;
  }
  return bytes;
}

}  // namespace quorate::storage
