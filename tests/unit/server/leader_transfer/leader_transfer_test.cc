// When a slow leader transfers leadership, and that leadership never moves in circles.
#include <gtest/gtest.h>

#include "src/server/leader_transfer/leader_transfer_policy.h"

namespace quorate::server::leader_transfer_test {
namespace {

using std::chrono::hours;
using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using Ids = std::vector<raft::NodeId>;

constexpr raft::Time kStart = hours(1);

// Fsync latency.

TEST(SyncLatencyTracker, OneSlowSyncIsNoSlowDisk) {
  SyncLatencyTracker syncs;
  raft::Time now = kStart;
  for (int i = 0; i < 10; ++i) syncs.Add(milliseconds(2), now += seconds(1));
  syncs.Add(seconds(3), now += seconds(3));
  EXPECT_EQ(syncs.Median(now), milliseconds(2));
}

TEST(SyncLatencyTracker, ABusyLogIsNotJudgedByAMoment) {
  SyncLatencyTracker syncs;
  raft::Time now = kStart;
  for (int i = 0; i < 2000; ++i) syncs.Add(milliseconds(1), now += milliseconds(1));
  for (int i = 0; i < 500; ++i) syncs.Add(milliseconds(90), now += milliseconds(1));
  EXPECT_EQ(syncs.Median(now), milliseconds(1));
  for (int i = 0; i < 2000; ++i) syncs.Add(milliseconds(90), now += milliseconds(1));
  EXPECT_EQ(syncs.Median(now), milliseconds(90));
}

TEST(SyncLatencyTracker, FewSyncsAndOldOnesSayNothing) {
  SyncLatencyTracker syncs;
  raft::Time now = kStart;
  for (int i = 0; i < 4; ++i) syncs.Add(milliseconds(2), now += seconds(1));
  EXPECT_EQ(syncs.Median(now), std::nullopt);
  syncs.Add(milliseconds(2), now += seconds(1));
  EXPECT_EQ(syncs.Median(now), milliseconds(2));
  EXPECT_EQ(syncs.Median(now + minutes(1)), std::nullopt);
}

// Estimated commit latency.

PeerProber LinksWith(
    const std::map<raft::NodeId, std::pair<raft::Duration, raft::Duration>>& peers) {
  PeerProber links;
  for (const auto& [peer, times] : peers) {
    const auto& [round_trip, sync] = times;
    links.Add(peer);
    links.OnPong(peer, links.RecordPing(peer, kStart), {}, kStart + round_trip);
    links.OnLatencyReport(peer, {.sync = sync, .commit = {}}, kStart);
  }
  return links;
}

TEST(EstimatedCommitLatency, IsThatOfTheNearestMajority) {
  const PeerProber links = LinksWith({{2, {milliseconds(1), milliseconds(4)}},
                                      {3, {milliseconds(50), milliseconds(1)}},
                                      {4, {milliseconds(1), milliseconds(400)}},
                                      {5, {milliseconds(2), milliseconds(8)}}});
  const raft::Duration own = milliseconds(3);
  EXPECT_EQ(EstimatedCommitLatency(own, {}, links), own);
  EXPECT_EQ(EstimatedCommitLatency(own, {4}, links), milliseconds(401)) << "two of two";
  EXPECT_EQ(EstimatedCommitLatency(own, {2, 4}, links), milliseconds(5)) << "two of three";
  EXPECT_EQ(EstimatedCommitLatency(own, {2, 3, 4}, links), milliseconds(51)) << "three of four";
  EXPECT_EQ(EstimatedCommitLatency(own, {2, 3, 4, 5}, links), milliseconds(10)) << "three of five";
  EXPECT_EQ(EstimatedCommitLatency(milliseconds(70), {2, 4}, links), milliseconds(70))
      << "its own disk";
}

TEST(EstimatedCommitLatency, IsUnknownWithoutAMajorityThatAnswers) {
  const PeerProber links = LinksWith({{2, {milliseconds(1), milliseconds(4)}}});
  EXPECT_EQ(EstimatedCommitLatency(std::nullopt, {2}, links), std::nullopt);
  EXPECT_EQ(EstimatedCommitLatency(milliseconds(1), {2, 3, 4, 5}, links), std::nullopt);
  EXPECT_EQ(EstimatedCommitLatency(milliseconds(1), {2, 3}, links), milliseconds(5));
}

// The transfer policy.

class LeaderTransferPolicyTest : public ::testing::Test {
 protected:
  // Keeps the log busy for the given time, or until a transfer. Returns the time until the
  // transfer, if there was one.
  std::optional<raft::Duration> Lead(raft::Duration commit_latency, raft::Duration others,
                                     raft::Duration time) {
    for (const raft::Time started = now_; now_ < started + time;) {
      now_ += seconds(1);
      const LeaderTransferPolicy::Input input{.leader_term = term_,
                                              .commit_latency = commit_latency,
                                              .last_sync = now_,
                                              .candidates = {{2, others}}};
      if (policy_.ChooseTargets(input, now_).empty()) continue;
      policy_.OnTransferStarted(now_);
      return now_ - started;
    }
    return std::nullopt;
  }

  LeaderTransferPolicy policy_;
  raft::Time now_ = kStart;
  raft::Term term_ = 5;
};

TEST_F(LeaderTransferPolicyTest, ASlowLeaderHandsOverOnceItHasLedForAWhile) {
  const auto after = Lead(milliseconds(400), milliseconds(2), minutes(2));
  ASSERT_TRUE(after);
  EXPECT_EQ(*after, seconds(31)) << "thirty seconds after it was first seen to lead";
}

TEST_F(LeaderTransferPolicyTest, ItIsSlowForTenSecondsOnEnd) {
  EXPECT_FALSE(Lead(milliseconds(2), milliseconds(2), minutes(1)));
  for (int i = 0; i < 20; ++i) {
    EXPECT_FALSE(Lead(milliseconds(400), milliseconds(2), seconds(9)));
    EXPECT_FALSE(Lead(milliseconds(2), milliseconds(2), seconds(1)));
  }
  EXPECT_EQ(Lead(milliseconds(400), milliseconds(2), minutes(1)), seconds(11));
}

TEST_F(LeaderTransferPolicyTest, ItMustBeTenTimesAsSlowAndByTwentyMilliseconds) {
  EXPECT_FALSE(Lead(milliseconds(99), milliseconds(10), minutes(2)));
  EXPECT_FALSE(Lead(milliseconds(20), microseconds(100), minutes(2)));
  EXPECT_TRUE(Lead(milliseconds(100), milliseconds(10), minutes(2)));
}

TEST_F(LeaderTransferPolicyTest, WhatIsUnknownIsNoReason) {
  const LeaderTransferPolicy::Input blind{
      .leader_term = 5, .commit_latency = {}, .last_sync = now_, .candidates = {{2, {}}}};
  const LeaderTransferPolicy::Input alone{
      .leader_term = 5, .commit_latency = seconds(9), .last_sync = now_, .candidates = {}};
  const LeaderTransferPolicy::Input follows{
      .leader_term = 0, .commit_latency = seconds(9), .last_sync = now_, .candidates = {{2, {}}}};
  for (LeaderTransferPolicy::Input input : {blind, alone, follows}) {
    for (int i = 0; i < 100; ++i) {
      input.last_sync = now_ += seconds(1);
      EXPECT_EQ(policy_.ChooseTargets(input, now_), Ids{});
    }
  }
}

TEST_F(LeaderTransferPolicyTest, TheFastestTakesOver) {
  LeaderTransferPolicy::Input input{
      .leader_term = 5, .commit_latency = seconds(1), .last_sync = now_, .candidates = {}};
  input.candidates = {{2, milliseconds(9)}, {3, milliseconds(3)}, {4, milliseconds(7)}};
  Ids to;
  for (int i = 0; i < 40; ++i) {
    input.last_sync = now_ += seconds(1);
    to = policy_.ChooseTargets(input, now_);
  }
  EXPECT_EQ(to, (Ids{3, 4, 2}));
}

TEST_F(LeaderTransferPolicyTest, AnIdleClusterStaysAsItIs) {
  EXPECT_FALSE(Lead(milliseconds(2), milliseconds(2), minutes(1)));
  EXPECT_FALSE(Lead(milliseconds(400), milliseconds(2), seconds(5)));
  const raft::Time last_sync = now_;
  for (int i = 0; i < 1000; ++i) {
    now_ += seconds(1);
    EXPECT_EQ(policy_.ChooseTargets({.leader_term = term_,
                                     .commit_latency = milliseconds(400),
                                     .last_sync = last_sync,
                                     .candidates = {{2, milliseconds(2)}}},
                                    now_),
              Ids{})
        << i;
  }
}

TEST_F(LeaderTransferPolicyTest, EachTimeItWaitsForLonger) {
  std::vector<raft::Duration> pauses;
  for (int i = 0; i < 8; ++i) {
    ASSERT_TRUE(Lead(milliseconds(400), milliseconds(2), hours(2)));
    pauses.push_back(policy_.cooldown());
    ++term_;  // and it leads again at once
  }
  EXPECT_EQ(pauses,
            (std::vector<raft::Duration>{minutes(5), minutes(10), minutes(20), minutes(40),
                                         minutes(60), minutes(60), minutes(60), minutes(60)}));
  EXPECT_FALSE(Lead(milliseconds(2), milliseconds(2), hours(2)));
  EXPECT_EQ(Lead(milliseconds(400), milliseconds(2), minutes(1)), seconds(11));
  EXPECT_EQ(policy_.cooldown(), minutes(5)) << "two hours without are a new beginning";
}

// Every leader is slow: the load follows the leader, or the disks are slow in turn.
TEST(LeaderTransferInCluster, NeverInCircles) {
  std::map<raft::NodeId, LeaderTransferPolicy> nodes{{1, {}}, {2, {}}, {3, {}}};
  raft::NodeId leader = 1;
  raft::Term term = 1;
  int changes = 0;
  int in_first_hour = 0;
  for (raft::Time now = kStart; now < kStart + hours(24); now += seconds(1)) {
    raft::NodeId next = leader;
    for (auto& [id, rule] : nodes) {
      LeaderTransferPolicy::Input input{.leader_term = id == leader ? term : 0,
                                        .commit_latency = milliseconds(id == leader ? 400 : 2),
                                        .last_sync = now,
                                        .candidates = {}};
      for (const auto& [other, _] : nodes) {
        if (other != id) input.candidates[other] = milliseconds(2);
      }
      const Ids to = rule.ChooseTargets(input, now);
      if (to.empty()) continue;
      ASSERT_EQ(id, leader);
      rule.OnTransferStarted(now);
      next = to.front();
    }
    if (next == leader) continue;
    leader = next;
    ++term;
    ++changes;
    in_first_hour += now < kStart + hours(1) ? 1 : 0;
  }
  EXPECT_GE(changes, 3) << "each tries another one at first";
  EXPECT_LE(in_first_hour, 3 * 4);
  EXPECT_LE(changes, 3 * (4 + 24)) << "and then once an hour at most";
}

}  // namespace
}  // namespace quorate::server::leader_transfer_test
