// Sessions in the simulator: whether its runs get to what their audit is about.
#include <gtest/gtest.h>

#include "tests/sim/world.h"

namespace quorate::sim::sessions_test {
namespace {

TEST(SimulatedSessions, RetriesAndExpiriesHappen) {
  std::uint64_t answers = 0, repeated = 0, expired = 0, expired_keys = 0;
  for (std::uint64_t seed = 1; seed <= 25; ++seed) {
    Plan plan = MakePlan(seed, Profile::kGeneral);
    plan.clients.sessions = 2;
    plan.clients.mortal_share = 0.3;
    const Outcome outcome = World(plan, nullptr).Run();
    ASSERT_FALSE(outcome.violation)
        << seed << ": " << outcome.violation->invariant << ": " << outcome.violation->detail;
    answers += outcome.session_answers;
    repeated += outcome.repeated_answers;
    expired += outcome.expired_sessions;
    expired_keys += outcome.expired_keys;
  }
  RecordProperty("answers", std::to_string(answers));
  RecordProperty("repeated", std::to_string(repeated));
  RecordProperty("expired", std::to_string(expired));
  EXPECT_GT(answers, 1'000U);
  EXPECT_GT(repeated, 150U);
  EXPECT_GT(expired, 30U);
  RecordProperty("expired_keys", std::to_string(expired_keys));
  EXPECT_GT(expired_keys, 30U);
}

}  // namespace
}  // namespace quorate::sim::sessions_test
