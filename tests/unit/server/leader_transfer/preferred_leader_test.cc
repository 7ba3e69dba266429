// Tests the rules for leader priorities, and their form in pings.
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <vector>

#include "src/server/leader_transfer/leader_transfer_policy.h"
#include "src/server/leader_transfer/preferred_leader_policy.h"
#include "src/server/peer/placement_codec.h"

namespace quorate::server::preferred_leader_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using Ids = std::vector<raft::NodeId>;

// The view of node 1, which leads. Node 3 is preferred.
class PreferredLeader : public ::testing::Test {
 protected:
  static constexpr int kNever = -1;

  PreferredLeader() {
    for (const raft::NodeId id : {2, 3}) {
      input_.peers[id] = {
          .placement = {.fitness = Fitness::kFit, .boot_id = 1, .reaches = {1, 5 - id}},
          .voter = true,
          .keeps_up = true};
    }
    preferred().placement.priority = 10;
  }

  PreferredLeaderPolicy::Peer& preferred() { return input_.peers[3]; }

  // Returns the seconds from the first observation to a transfer, or kNever.
  int SecondsToTransfer(int limit = 1000) {
    for (int elapsed = 0; elapsed < limit; ++elapsed) {
      now_ += seconds(1);
      const Ids targets = policy_.ChooseTargets(input_, now_);
      target_ = targets.empty() ? raft::kNoNode : targets.front();
      if (target_ == raft::kNoNode) continue;
      policy_.OnTransferStarted(target_);
      return elapsed;
    }
    return kNever;
  }

  void Elect(raft::NodeId leader) {
    input_.leader = leader;
    ++input_.term;
  }

  // Node 3 leads for a while and restarts, and `successor` is elected.
  void LeadAndCrash(int duration, raft::NodeId successor = 1) {
    Elect(3);
    ASSERT_EQ(SecondsToTransfer(duration), kNever);
    ++preferred().placement.boot_id;
    Elect(successor);
  }

  PreferredLeaderPolicy policy_;
  PreferredLeaderPolicy::Input input_{.self = 1, .leader = 1, .term = 1, .reaches = {2, 3}};
  raft::Time now_{seconds(1000)};
  raft::NodeId target_ = raft::kNoNode;
};

TEST_F(PreferredLeader, TakesOverAfterTenSeconds) {
  EXPECT_EQ(SecondsToTransfer(4), kNever);
  EXPECT_EQ(policy_.WhyNotLeader(3), "it has kept up for only 3 of 10 s");
  EXPECT_EQ(policy_.WhyNotLeader(2), "");
  EXPECT_EQ(SecondsToTransfer(), 6);
  EXPECT_EQ(target_, 3U);
}

TEST_F(PreferredLeader, EqualPrioritiesAndFollowersTransferNothing) {
  input_.priority = 10;
  EXPECT_EQ(SecondsToTransfer(), kNever);
  input_.priority = 0;
  Elect(2);
  EXPECT_EQ(SecondsToTransfer(), kNever);
}

TEST_F(PreferredLeader, EveryProblemRestartsTheWait) {
  std::vector<std::function<void()>> problems = {
      [&] { preferred().voter = false; }, [&] { preferred().keeps_up = false; },
      [&] { input_.reaches.erase(3); }, [&] { input_.changing_members = true; }};
  for (int number = 0; number <= static_cast<int>(Fitness::kLast); ++number) {
    const auto fitness = static_cast<Fitness>(number);
    if (fitness == Fitness::kFit) continue;
    problems.emplace_back([this, fitness] { preferred().placement.fitness = fitness; });
  }
  const PreferredLeaderPolicy::Input healthy = input_;
  for (const auto& cause : problems) {
    ASSERT_EQ(SecondsToTransfer(10), kNever);
    cause();
    ASSERT_EQ(SecondsToTransfer(100), kNever);
    EXPECT_NE(policy_.WhyNotLeader(3), "");
    input_ = healthy;
  }
  EXPECT_EQ(SecondsToTransfer(), 10);
}

TEST_F(PreferredLeader, ARestartOrMembershipChangeBetweenObservationsRestartsTheWait) {
  ASSERT_EQ(SecondsToTransfer(10), kNever);
  ++preferred().placement.boot_id;
  ASSERT_EQ(SecondsToTransfer(10), kNever);
  ++input_.configuration;
  EXPECT_EQ(SecondsToTransfer(), 10);
}

TEST_F(PreferredLeader, ATransferHarmsNoThirdMember) {
  preferred().placement.reaches.erase(2);
  EXPECT_EQ(SecondsToTransfer(), kNever);
  EXPECT_EQ(policy_.WhyNotLeader(3), "its link to node 2 is broken");
  preferred().placement.reaches.insert(2);
  input_.peers[2].fetches_snapshot = true;
  EXPECT_EQ(SecondsToTransfer(), kNever);
  input_.reaches.erase(2);  // it is down
  EXPECT_EQ(SecondsToTransfer(), 0);
}

TEST_F(PreferredLeader, TheLeaderWaitsBrieflyForTheHighestPriority) {
  input_.peers[2].placement.priority = 5;
  ASSERT_EQ(SecondsToTransfer(5), kNever);
  ++preferred().placement.boot_id;
  EXPECT_EQ(SecondsToTransfer(), 10);
  EXPECT_EQ(target_, 3U);
}

TEST_F(PreferredLeader, TheNextPriorityReplacesASuspendedOne) {
  input_.peers[2].placement.priority = 5;
  preferred().placement.fitness = Fitness::kSuspended;
  preferred().placement.suspended_for = minutes(5);
  EXPECT_EQ(SecondsToTransfer(), 10);
  EXPECT_EQ(target_, 2U);
  EXPECT_EQ(policy_.WhyNotLeader(3),
            "it led slowly, so its priority is suspended for another 300 s");
}

TEST_F(PreferredLeader, ACrashLoopBacksOffUntilTheNodeLeadsForFiveMinutes) {
  for (const int wait : {10, 10, 20, 40, 80, 160, 320, 320}) {
    EXPECT_EQ(SecondsToTransfer(), wait);
    LeadAndCrash(30);
  }
  EXPECT_EQ(SecondsToTransfer(), 320);
  LeadAndCrash(301);
  EXPECT_EQ(SecondsToTransfer(), 10);
}

TEST_F(PreferredLeader, ALaterLeaderKnowsTheFailuresThatItSawAsAFollower) {
  Elect(2);
  for (int i = 0; i < 3; ++i) {
    ASSERT_EQ(SecondsToTransfer(10), kNever);
    LeadAndCrash(30, /*successor=*/2);
  }
  Elect(1);
  EXPECT_EQ(SecondsToTransfer(), 40);
}

TEST_F(PreferredLeader, TransfersThatFailBackOff) {
  for (const int wait : {10, 10, 20, 40}) EXPECT_EQ(SecondsToTransfer(), wait);
}

TEST_F(PreferredLeader, AManualTransferIsNoFailure) {
  for (int i = 0; i < 5; ++i) {
    EXPECT_EQ(SecondsToTransfer(), 10);
    Elect(3);
    ASSERT_EQ(SecondsToTransfer(5), kNever);
    Elect(1);
  }
}

TEST(SlowLeaderWithPriorities, PrefersTheHighestPriorityAmongMuchFasterVoters) {
  const LeaderTransferPolicy::Input input{
      .commit_latency = milliseconds(400),
      .candidates = {{2, milliseconds(2)}, {3, milliseconds(9)}, {4, milliseconds(300)}},
      .priorities = {{3, 5}, {4, 10}}};
  EXPECT_EQ(LeaderTransferPolicy::FasterCandidates(input), (Ids{3, 2}));
}

TEST(SlowLeaderWithPriorities, TheDistanceOfAPreferredNodeIsNotSlowness) {
  LeaderTransferPolicy::Input input{.commit_latency = milliseconds(110),
                                    .candidates = {{2, milliseconds(2)}},
                                    .distance = milliseconds(80)};
  EXPECT_EQ(LeaderTransferPolicy::FasterCandidates(input), Ids{2}) << "it is not preferred";
  input.priority = 10;
  EXPECT_EQ(LeaderTransferPolicy::FasterCandidates(input), Ids{});
  input.distance = milliseconds(1);
  EXPECT_EQ(LeaderTransferPolicy::FasterCandidates(input), Ids{2}) << "its links have degraded";
}

TEST(SlowLeaderWithPriorities, TheDistanceIgnoresLaterDelays) {
  PeerProber prober;
  raft::Time now{seconds(1000)};
  for (const int delay : {0, 500}) {
    for (const auto& [peer, round_trip] : {std::pair(2U, 80), std::pair(3U, 65)}) {
      prober.Add(peer);
      const std::uint64_t ping = prober.RecordPing(peer, now);
      now += milliseconds(round_trip + delay);
      prober.OnPong(peer, ping, {}, now);
    }
    prober.Sweep(now += minutes(1));
  }
  EXPECT_EQ(DistanceToMajority({2, 3}, prober), milliseconds(65));
}

TEST(SlowLeaderWithPriorities, TheSuspensionGrowsWhileTransfersRepeat) {
  LeaderTransferPolicy policy;
  raft::Time now{seconds(1000)};
  for (const int suspension : {5, 10, 20}) {
    EXPECT_EQ(policy.RemainingCooldown(now), seconds(0));
    policy.OnTransferStarted(now);
    EXPECT_EQ(policy.RemainingCooldown(now + minutes(1)), minutes(suspension - 1));
    now += minutes(suspension + 1);
  }
}

TEST(PlacementCodec, KeepsValidValues) {
  const Placement sent{"eu-west-1", 7, Fitness::kSuspended, seconds(90), 42, {2, 3}};
  const Placement received = Decode(Encode(sent));
  EXPECT_EQ(received.zone, sent.zone);
  EXPECT_EQ(received.priority, sent.priority);
  EXPECT_EQ(received.fitness, sent.fitness);
  EXPECT_EQ(received.suspended_for, sent.suspended_for);
  EXPECT_EQ(received.boot_id, sent.boot_id);
  EXPECT_EQ(received.reaches, sent.reaches);
}

TEST(PlacementCodec, DropsInvalidValues) {
  peer::Placement message;
  message.set_zone("two\nlines");
  message.set_leader_priority(kMaxLeaderPriority + 1);
  message.set_fitness(257);
  const Placement received = Decode(message);
  EXPECT_EQ(received.zone, "");
  EXPECT_EQ(received.priority, kMaxLeaderPriority);
  EXPECT_EQ(received.fitness, Fitness::kUnknown);
}

}  // namespace
}  // namespace quorate::server::preferred_leader_test
