// Membership changes under random schedules. Each injected membership bug must be caught.
#include <gtest/gtest.h>

#include <cstdint>
#include <iostream>
#include <optional>
#include <string>

#include "base/assert.h"
#include "raft/injected_bugs.h"
#include "random_schedule.h"

namespace quorate {

// Replaces base/assert.cc, so that a failed assertion in the core counts as a violated invariant.
void AssertFailed(const char* condition, const char* why, const char*, int) {
  throw golden::BrokenInvariant{std::string(why) + " (" + condition + ")"};
}

namespace golden {
namespace {

struct Totals {
  std::size_t changes = 0;
  Index committed = 0;
};

// Returns the violation that this seed causes, if any.
std::optional<std::string> RunSeed(std::uint64_t seed, raft::InjectedBug control, Totals& totals) {
  const raft::ScopedInjectedBug injected(control);
  try {
    RandomSchedule schedule(seed, /*size=*/1 + seed % 4, /*newcomers=*/2);
    for (int step = 0; step < 3000; ++step) schedule.Step();
    schedule.Converge();
    totals.changes += schedule.changes();
    totals.committed += schedule.committed();
    return std::nullopt;
  } catch (const BrokenInvariant& broken) {
    return broken.what;
  }
}

TEST(Members, EveryPromiseIsKeptWhileTheyComeAndGo) {
  Totals totals;
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    const auto broken = RunSeed(seed, raft::InjectedBug::kNone, totals);
    ASSERT_FALSE(broken) << "seed " << seed << ": " << *broken;
  }
  EXPECT_GT(totals.changes, 500U);
  EXPECT_GT(totals.committed, 4000U);
}

// Otherwise the old and the new directory of one id could both lead the term.
TEST(Members, AVoteIsForADirectoryNotForAnId) {
  Cluster cluster;
  MakeCluster(cluster, 3);
  cluster.now += seconds(10);
  const auto granted = [&cluster](std::uint64_t directory) {
    cluster.network.clear();
    const raft::VoteRequest request{
        .pre_vote = false, .for_term = 2, .last = {}, .transfer = false, .boot_id = directory};
    cluster.Receive({3, 1, UuidOf(3, directory), /*term=*/2, request});
    cluster.CompleteWrite(1, 1);
    const auto& answers = cluster.network[{1, 3, Lane::kControl}];
    return std::get<raft::VoteReply>(answers.back().message.body).granted;
  };
  EXPECT_TRUE(granted(1));
  EXPECT_TRUE(granted(1));  // asked again
  EXPECT_FALSE(granted(2));
}

struct Mistake {
  const char* name;
  raft::InjectedBug control;
  std::uint64_t first;  // the first seed to try, shortly before one that catches the bug
};

class Mistakes : public testing::TestWithParam<Mistake> {};

TEST_P(Mistakes, AreCaught) {
  Totals totals;
  constexpr std::uint64_t kEnough = 10'000;
  for (std::uint64_t seed = GetParam().first; seed < GetParam().first + kEnough; ++seed) {
    if (const auto broken = RunSeed(seed, GetParam().control, totals)) {
      std::println(std::cout, "seed {}: {}", seed, *broken);
      return;
    }
  }
  FAIL() << "not within " << kEnough << " seeds";
}

INSTANTIATE_TEST_SUITE_P(
    Members, Mistakes,
    testing::Values(Mistake{"OneStep", raft::InjectedBug::kVotersInOneStep, 70},
                    Mistake{"EarlyFinish", raft::InjectedBug::kFinishedTooEarly, 3820},
                    Mistake{"RemovedLeaderCounts", raft::InjectedBug::kRemovedLeaderCounts, 10},
                    Mistake{"InheritedProgress", raft::InjectedBug::kInheritedProgress, 8830},
                    Mistake{"OnlyVotersCampaign", raft::InjectedBug::kOnlyVotersCampaign, 10}),
    [](const auto& mistake) { return mistake.param.name; });

}  // namespace
}  // namespace golden
}  // namespace quorate
