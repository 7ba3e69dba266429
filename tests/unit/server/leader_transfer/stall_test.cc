// When a thread counts as stalled, and who takes over from a stalled leader.
#include <gtest/gtest.h>

#include <chrono>

#include "base/progress.h"
#include "src/server/leader_transfer/stalled_leader_policy.h"
#include "src/server/util/watchdog.h"

namespace quorate::server::stall_test {
namespace {

using namespace std::chrono_literals;

void Sample(ThreadDelays& delays, std::chrono::milliseconds time) {
  for (; time > 0ms; time -= ThreadDelays::kInterval) delays.Add(WatchedThread::SampleAll());
}

TEST(ThreadDelays, AThreadWithoutWorkNeverStalls) {
  const WatchedThread watched("idle");
  ThreadDelays delays;
  Sample(delays, 10s);
  EXPECT_FALSE(delays.AnyIsSlow());
}

TEST(ThreadDelays, LongWorkIsNoStallWhileItMakesSteps) {
  const WatchedThread watched("worker");
  const ThreadBusy busy(true);
  ThreadDelays delays;
  for (int step = 0; step < 10; ++step) {
    Sample(delays, 2s);
    EXPECT_EQ(delays.DescribeStall(), "");
    NoteProgress();
  }
  Sample(delays, 4s);
  EXPECT_EQ(delays.DescribeStall(), "the worker thread has made no progress for 3 s");
  const ThreadBusy waits_for_another(false);
  Sample(delays, 4s);
  EXPECT_FALSE(delays.AnyIsSlow());
}

class StalledLeader : public ::testing::Test {
 protected:
  // Returns the first successor that the policy names within `time`.
  raft::NodeId Run(std::chrono::milliseconds time) {
    for (const raft::Time end = now + time; now < end; now += 250ms) {
      decision = policy.Decide(input, now);
      if (!decision.successors.empty()) return decision.successors.front();
    }
    return raft::kNoNode;
  }

  StalledLeaderPolicy policy;
  StalledLeaderPolicy::Decision decision;
  raft::Time now{1h};
  StalledLeaderPolicy::Input input{
      .self = 1,
      .leader = 1,
      .others = {{2, {.fitness = Fitness::kFit, .priority = 1, .keeps_up = true}},
                 {3, {.fitness = Fitness::kFit, .priority = 5, .keeps_up = true}}}};
};

TEST_F(StalledLeader, ThePreferredHealthyVoterTakesOver) {
  EXPECT_EQ(Run(10s), raft::kNoNode);
  input.stalled = true;
  EXPECT_EQ(Run(250ms), 3U);
  input.others[3].keeps_up = false;
  EXPECT_EQ(Run(1s), raft::kNoNode) << "the first transfer is in progress";
  EXPECT_EQ(Run(2s), 2U);
}

TEST_F(StalledLeader, AFullDatabaseDoesNotPreventTheTransfer) {
  input.others[2].fitness = input.others[3].fitness = Fitness::kDiskFull;
  input.others[3].keeps_up = false;
  EXPECT_EQ(Run(10s), raft::kNoNode);
  input.stalled = true;
  EXPECT_EQ(Run(250ms), 2U);
}

TEST_F(StalledLeader, ASharedDiskCausesNoTransfer) {
  input.stalled = true;
  for (int round = 0; round < 20; ++round) {
    for (const Fitness fitness : {Fitness::kDiskStalled, Fitness::kFit}) {
      input.others[2].fitness = input.others[3].fitness = fitness;
      EXPECT_EQ(Run(1s), raft::kNoNode);
    }
  }
}

TEST_F(StalledLeader, ASuccessorThatStallsTooWaitsBeforeItPassesLeadershipOn) {
  input.leader = 3;
  input.others[3].fitness = Fitness::kDiskStalled;
  Run(5s);
  input.leader = 1;
  input.stalled = true;
  EXPECT_EQ(Run(29s), raft::kNoNode);
  EXPECT_EQ(Run(2s), 2U);
}

TEST_F(StalledLeader, AFollowerSendsClientsAwayOnlyIfAnotherNodeWorks) {
  input.leader = 2;
  input.stalled = true;
  Run(3s);
  EXPECT_TRUE(decision.send_clients_away);
  input.others[2].fitness = input.others[3].fitness = Fitness::kDiskStalled;
  Run(1s);
  EXPECT_FALSE(decision.send_clients_away);
}

}  // namespace
}  // namespace quorate::server::stall_test
