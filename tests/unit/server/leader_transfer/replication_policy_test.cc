// Tests when replication counts as stalled, and which voter takes over.
#include "src/server/leader_transfer/replication_policy.h"

#include <gtest/gtest.h>

#include <functional>
#include <set>

namespace quorate::server::replication_policy_test {
namespace {

using Ids = std::set<raft::NodeId>;
using Follower = ReplicationPolicy::Follower;

// The view of node 1, which leads. Its entry 11 has reached no follower.
class ReplicationPolicyTest : public ::testing::Test {
 protected:
  static constexpr int kNever = -1;

  ReplicationPolicyTest() { AddVoters({2, 3}); }

  void AddVoters(const Ids& ids) {
    for (const raft::NodeId id : ids) {
      input_.voters.incoming.push_back(id);
      input_.followers[id] = {
          .match = 10, .responds = true, .fitness = Fitness::kFit, .delivery = {.blocked = true}};
    }
  }

  // Runs `step` for every follower before each tick.
  int SecondsToGiveWay(const std::function<void(int, Follower&)>& step = [](int, Follower&) {}) {
    for (int tick = 1; tick <= 1000; ++tick) {
      for (auto& [id, follower] : input_.followers) step(tick, follower);
      decision_ = policy_.Tick(input_);
      ever_blocked_ |= !decision_.blocking_links.empty() || !decision_.blocking_disks.empty();
      if (decision_.successor != raft::kNoNode)
        return static_cast<int>(tick * kLinkTick / std::chrono::seconds(1));
    }
    return kNever;
  }

  ReplicationPolicy policy_;
  ReplicationPolicy::Input input_{
      .self = 1, .term = 1, .voters = {{1}, {}}, .commit = 10, .last = 11};
  ReplicationPolicy::Decision decision_;
  bool ever_blocked_ = false;
};

TEST_F(ReplicationPolicyTest, ALeaderThatReachesNobodyGivesWayToThePreferredVoter) {
  input_.followers[2].priority = 5;
  EXPECT_EQ(SecondsToGiveWay(), 5);
  EXPECT_EQ(decision_.successor, 2U);
  EXPECT_EQ(decision_.blocking_links, (Ids{2, 3}));
}

TEST_F(ReplicationPolicyTest, BytesWithinOneEntryAreProgress) {
  const auto lossy = [](int tick, Follower& follower) {
    follower.delivery = tick % 6 == 0 ? Delivery{.bytes = 100} : Delivery{.blocked = true};
  };
  EXPECT_EQ(SecondsToGiveWay(lossy), kNever);
  EXPECT_FALSE(ever_blocked_);
}

TEST_F(ReplicationPolicyTest, ASlowTransferMayStartAgainAfterABreak) {
  const auto slow = [](int tick, Follower& follower) {
    follower.delivery = {.bytes = 1000, .broke = tick == 400};
    if (tick % 4 == 1) follower.delivery = {.blocked = true};
  };
  EXPECT_EQ(SecondsToGiveWay(slow), kNever);
  EXPECT_FALSE(ever_blocked_);
}

TEST_F(ReplicationPolicyTest, TheFirstBytesOfEachNewConnectionAreNoProgress) {
  const auto reconnects = [](int tick, Follower& follower) {
    follower.delivery = {.blocked = true};
    if (tick % 10 == 0) follower.delivery = {.broke = true};
    if (tick % 10 == 2) follower.delivery = {.bytes = 64 << 10};
  };
  EXPECT_EQ(SecondsToGiveWay(reconnects), 6);
}

TEST_F(ReplicationPolicyTest, ConnectionsThatAreResetAtOnceAreNoProgress) {
  const auto resets = [](int, Follower& follower) {
    follower.delivery = {.bytes = 300, .broke = true};
  };
  EXPECT_EQ(SecondsToGiveWay(resets), 5);
}

TEST_F(ReplicationPolicyTest, ALeaderThatBlocksReadsWaitsLess) {
  input_.serves_reads = false;
  EXPECT_EQ(SecondsToGiveWay(), 1);
}

TEST_F(ReplicationPolicyTest, TheTimeOfHandshakesCountsAsStalled) {
  const auto reconnects = [](int tick, Follower& follower) {
    follower.delivery = {.blocked = true};
    if (tick % 6 < 4 && tick > 5) follower.delivery = {.bytes = 100, .broke = tick % 6 == 0};
  };
  EXPECT_EQ(SecondsToGiveWay(reconnects), 5);
}

TEST_F(ReplicationPolicyTest, AStalledMinorityIsOnlyReported) {
  input_.followers[2].delivery = {.bytes = 1};
  EXPECT_EQ(SecondsToGiveWay(), kNever);
  EXPECT_FALSE(ever_blocked_);
  EXPECT_TRUE(decision_.link_stalls.contains(3) && !decision_.link_stalls.contains(2));
}

TEST_F(ReplicationPolicyTest, StalledDisksCauseNoElection) {
  const auto stalled = [](int, Follower& follower) {
    follower.fitness = Fitness::kDiskStalled;
    follower.delivery = {.bytes = 100};
  };
  EXPECT_EQ(SecondsToGiveWay(stalled), kNever);
  EXPECT_EQ(decision_.blocking_disks, (Ids{2, 3}));
}

TEST_F(ReplicationPolicyTest, FullDisksAreNoStall) {
  EXPECT_EQ(SecondsToGiveWay([](int, Follower& follower) { follower.disk_full = true; }), kNever);
  EXPECT_FALSE(ever_blocked_);
}

TEST_F(ReplicationPolicyTest, TheOnlyElectableMemberStays) {
  input_.followers[3].responds = false;
  input_.followers[4] = input_.followers[2];  // a learner
  EXPECT_EQ(SecondsToGiveWay(), kNever);
  EXPECT_EQ(decision_.blocking_links, Ids{2});
}

TEST_F(ReplicationPolicyTest, TheSuccessorIsBeyondTheFaultAndCanWin) {
  AddVoters({4, 5});
  input_.followers[2].match = 11;
  input_.followers[4].match = input_.followers[5].match = 9;
  EXPECT_EQ(SecondsToGiveWay(), 5);
  EXPECT_EQ(decision_.successor, 3U);
}

TEST_F(ReplicationPolicyTest, AnUntriedVoterComesFirst) {
  input_.followers[3].fitness = Fitness::kGaveWay;
  EXPECT_EQ(SecondsToGiveWay(), 5);
  EXPECT_EQ(decision_.successor, 2U);
}

TEST_F(ReplicationPolicyTest, AFullVoterIsTriedOnlyByALeaderThatFailedAtOnce) {
  input_.followers[2].fitness = Fitness::kDiskFull;
  input_.followers[3].fitness = Fitness::kGaveWay;
  EXPECT_EQ(SecondsToGiveWay(), 5);
  EXPECT_EQ(decision_.successor, 2U);
  ++input_.term;
  const auto later = [](int tick, Follower& follower) { follower.delivery.blocked = tick > 24; };
  EXPECT_EQ(SecondsToGiveWay(later), 11);
  EXPECT_EQ(decision_.successor, 3U);
}

TEST_F(ReplicationPolicyTest, AFaultOnEveryLinkCausesOneElectionAMinute) {
  input_.followers[2].fitness = input_.followers[3].fitness = Fitness::kGaveWay;
  EXPECT_EQ(SecondsToGiveWay(), 60);
}

TEST_F(ReplicationPolicyTest, ALaterFaultOfTheSuccessorIsANewOne) {
  input_.followers[2].fitness = input_.followers[3].fitness = Fitness::kGaveWay;
  const auto later = [](int tick, Follower& follower) { follower.delivery.blocked = tick > 24; };
  EXPECT_EQ(SecondsToGiveWay(later), 11);
}

}  // namespace
}  // namespace quorate::server::replication_policy_test
