// Checks that simulated runs reach the situations that the history audit judges.
#include <gtest/gtest.h>

#include <string>

#include "tests/sim/world.h"

namespace quorate::sim::history_audit_test {
namespace {

// Returns an empty string once every kind of check has happened often enough.
std::string FirstRareCheck(const HistoryCounts& counts) {
  if (counts.past_reads < 1'000) return "past reads";
  if (counts.restored_reads < 100) return "past reads after a restore";
  if (counts.first_state_reads == 0) return "reads as of index 1";
  if (counts.events < 1'000) return "events";
  if (counts.transactions < 50) return "transactions";
  if (counts.conflicts < 50) return "conflicts";
  if (counts.compacted < 10) return "transactions below the floor";
  if (counts.retention_steps < 10) return "steps of the retention";
  return counts.expired_leases < 20 ? "expired leases" : "";
}

TEST(SimulatedHistory, EveryKindOfCheckHappens) {
  HistoryCounts counts;
  for (std::uint64_t seed = 1; seed <= 60 && !FirstRareCheck(counts).empty(); ++seed) {
    const Outcome outcome = World(MakePlan(seed, Profile::kPastReads), nullptr).Run();
    const Violation violation = outcome.violation.value_or(Violation());
    ASSERT_EQ(violation.invariant, "") << "seed " << seed << ": " << violation.detail;
    counts += outcome.history;
  }
  EXPECT_EQ(FirstRareCheck(counts), "");
}

}  // namespace
}  // namespace quorate::sim::history_audit_test
