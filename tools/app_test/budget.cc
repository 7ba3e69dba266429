#include "tools/app_test/budget.h"

#include <algorithm>

namespace quorate::tools::app_test {
namespace {

using Seconds = std::chrono::duration<double>;

// The cheapest faults come first, so the later runs wait about this much longer.
constexpr Seconds kMeanDelay{1};
// A recovery may reveal new sites, which add about this many runs.
constexpr int kRunsOfRecovery = 2;

// A run that gives up may need a second one, and the times vary.
std::chrono::minutes WithReserve(Seconds time) {
  return std::chrono::ceil<std::chrono::minutes>(2 * time);
}

}  // namespace

std::optional<std::chrono::minutes> BudgetForMildShapes(const Coverage& coverage,
                                                        const Runner& runner) {
  const RunRecord& plain = runner.plain_runs().front();
  const Seconds run = runner.MeanRunTime() + kMeanDelay;
  Seconds left{0};
  for (const auto& [fault, after, is_library] : coverage.not_started) {
    if (IsHard(fault.kind) || after || is_library) continue;
    const int runs = NeedsRecovery(fault.kind) ? 1 + kRunsOfRecovery : 1;
    left += runs * (fault.kind == FaultKind::kPause ? run + Seconds(plain.longest_lease) : run);
  }
  if (left.count() == 0) return std::nullopt;
  // A larger budget also gives longer leases their pauses, at about half of the sites.
  for (const testing::internal::LongLease& lease : plain.long_leases) {
    if (lease.time_left * kPausesPerBudget > WithReserve(runner.elapsed() + left)) continue;
    left += (static_cast<double>(coverage.sites) / 2 + kRunsOfRecovery) * (run + lease.time_left);
  }
  return WithReserve(runner.elapsed() + left);
}

std::chrono::minutes BudgetForRuns(std::uint64_t runs, const Runner& runner) {
  return WithReserve(runner.elapsed() +
                     static_cast<double>(runs) * (runner.MeanRunTime() + kMeanDelay));
}

}  // namespace quorate::tools::app_test
