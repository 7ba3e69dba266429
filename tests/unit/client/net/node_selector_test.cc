// The choice of the nearest node, and the detection of a silent one, without sockets or clocks.
#include "client/net/node_selector.h"

#include <gtest/gtest.h>

#include <chrono>
#include <map>

#include "client/net/silence_detector.h"

namespace quorate::internal::node_selector_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using std::chrono::nanoseconds;

constexpr TimePoint kNow = TimePoint() + 1h;

// Three nodes, of which node 1 leads.
struct MeasuredCluster {
  explicit MeasuredCluster(std::uint64_t seed = 1, std::uint64_t own = 0)
      : nodes({"a:1", "b:1", "c:1"}, seed), selector(nodes, own != 0 ? &node(own) : nullptr) {
    nodes.Update({.addresses = {{1, "a:1"}, {2, "b:1"}, {3, "c:1"}}, .as_of = 1});
    nodes.SetLeader(&node(1));
  }

  Node& node(std::uint64_t id) const { return *nodes.nodes()[id - 1]; }
  void Sample(std::uint64_t id, nanoseconds trip, std::optional<nanoseconds> confirmation = {}) {
    nodes.OnMeasured(node(id), {.round_trip = trip, .confirmation = confirmation, .healthy = true},
                     now);
  }
  void Settle(std::uint64_t id, nanoseconds trip, std::optional<nanoseconds> confirmation = {}) {
    for (int i = 0; i < 3; ++i) Sample(id, trip, confirmation);
  }
  void Refuse(std::uint64_t id, const Level& level, ErrorCode code) {
    Error refusal;
    refusal.code = code;
    nodes.OnReadRefused(node(id), level, refusal, now);
  }
  std::uint64_t Nearest(TimePoint at = kNow) {
    const Node* nearest = selector.Nearest(at);
    return nearest != nullptr ? nearest->id : 0;
  }
  std::uint64_t Strong() {
    const Node* follower = selector.FollowerForStrongRead(kNow);
    return (follower != nullptr ? follower : nodes.leader())->id;
  }

  bool UsesOwnNode(const Level& level) const { return selector.OwnNodeFor(level, now) != nullptr; }

  TimePoint now = kNow;
  NodeTable nodes;
  NodeSelector selector;
};

TEST(NodeSelector, ChangesOnlyForAClearGain) {
  MeasuredCluster cluster;
  EXPECT_EQ(cluster.Nearest(), 0U);
  cluster.Settle(1, 65ms);
  EXPECT_EQ(cluster.Nearest(), 1U);
  cluster.Settle(2, 60ms);
  EXPECT_EQ(cluster.Nearest(), 1U);
  cluster.Sample(3, 1ms);
  EXPECT_EQ(cluster.Nearest(), 3U);
  EXPECT_EQ(cluster.selector.NearestExcept(cluster.node(3).bit(), kNow), &cluster.node(2));
}

TEST(NodeSelector, FollowsALastingDelayButNotASlowReply) {
  MeasuredCluster cluster;
  cluster.Settle(1, 65ms);
  cluster.Settle(2, 1ms);
  cluster.Sample(2, 500ms);
  EXPECT_EQ(cluster.Nearest(), 2U);
  cluster.Settle(2, 500ms);
  EXPECT_EQ(cluster.Nearest(), 1U);
}

TEST(NodeSelector, SpreadsClientsOverEquallyNearNodes) {
  std::map<std::uint64_t, int> clients;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    MeasuredCluster cluster(seed * 7919);
    cluster.Sample(1, 200us);
    cluster.Sample(2, 2ms);
    cluster.Sample(3, 3ms);
    ++clients[cluster.Nearest()];
  }
  EXPECT_GT(clients[1], 60);
  EXPECT_GT(clients[2], 60);
  EXPECT_EQ(clients[3], 0);
}

TEST(NodeSelector, ReturnsToANodeOnlyAfterItHasRecovered) {
  MeasuredCluster cluster;
  cluster.Settle(1, 65ms);
  cluster.Settle(2, 1ms);
  cluster.nodes.OnSilent(cluster.node(2), kEventual, kNow);
  EXPECT_EQ(cluster.Nearest(kNow + 1min), 1U);
  cluster.nodes.OnMeasured(cluster.node(2), {.round_trip = 1ms, .healthy = false}, kNow);
  EXPECT_EQ(cluster.Nearest(), 1U);
  cluster.Sample(2, 1ms);
  EXPECT_EQ(cluster.Nearest(), 2U);
  cluster.nodes.DialFailed(cluster.node(2), {}, kNow);
  EXPECT_EQ(cluster.Nearest(kNow + 1min), 1U);
}

TEST(NodeSelector, LeavesALaggingNodeButNotOneThatMayNotWait) {
  MeasuredCluster cluster;
  cluster.Settle(1, 65ms);
  cluster.Settle(2, 1ms);
  Level level = StaleBy(10ms);
  level.on_unmet = OnUnmet::kRefuse;
  cluster.Refuse(2, level, ErrorCode::kStale);
  EXPECT_EQ(cluster.Nearest(), 2U);
  cluster.Refuse(2, StaleBy(10ms), ErrorCode::kStale);
  EXPECT_EQ(cluster.Nearest(), 1U);
}

TEST(NodeSelector, StrongReadsUseAFollowerThatConfirmsSooner) {
  MeasuredCluster cluster;
  cluster.Sample(2, 1ms, 65ms);
  EXPECT_EQ(cluster.Strong(), 2U) << "before the leader is measured";
  cluster.Sample(1, 65ms, 65ms);
  EXPECT_EQ(cluster.Strong(), 2U);
  cluster.Refuse(2, kStrong, ErrorCode::kNoLeader);
  EXPECT_EQ(cluster.Strong(), 1U);
  EXPECT_EQ(cluster.Nearest(), 2U);
  cluster.Sample(2, 1ms, 65ms);
  EXPECT_EQ(cluster.Strong(), 2U);
  cluster.Sample(1, 65ms, 1us);
  EXPECT_EQ(cluster.Strong(), 1U) << "the leader has a lease";
}

TEST(NodeSelector, StrongReadsStayAtTheLeaderOfOneSiteOrWithoutAConfirmationTime) {
  MeasuredCluster site;
  site.Sample(2, 100us, 200us);
  EXPECT_EQ(site.Strong(), 1U);
  site.Sample(1, 20ms, 200us);
  EXPECT_EQ(site.Strong(), 1U) << "one slow handshake proves nothing";
  EXPECT_FALSE(site.selector.CouldImprove(kNow));
  MeasuredCluster unconfirmed;
  unconfirmed.Settle(1, 65ms);
  unconfirmed.Settle(2, 1ms);
  EXPECT_EQ(unconfirmed.Strong(), 1U);
}

TEST(NodeSelector, AClientWithinANodeUsesItFromItsStartAtAnyDistance) {
  MeasuredCluster cluster(/*seed=*/1, /*own=*/2);
  EXPECT_TRUE(cluster.UsesOwnNode(kEventual));
  cluster.Settle(1, 1ms);
  EXPECT_EQ(cluster.Nearest(), 1U);
  EXPECT_TRUE(cluster.selector.CouldImprove(kNow));
  cluster.Settle(2, 50ms);
  EXPECT_EQ(cluster.Nearest(), 2U);
  cluster.nodes.DialFailed(cluster.node(2), {}, kNow);
  EXPECT_FALSE(cluster.UsesOwnNode(kEventual));
  cluster.now += 1s;
  EXPECT_TRUE(cluster.UsesOwnNode(kEventual));
}

TEST(NodeSelector, TheOwnNodeLosesOnlyTheLevelsThatItHasFailed) {
  MeasuredCluster cluster(/*seed=*/1, /*own=*/2);
  cluster.Refuse(2, StaleBy(1s) & AtLeast({.index = 3}), ErrorCode::kStale);
  cluster.nodes.OnOutrun(cluster.node(2), AtLeast({.index = 9}), kNow);
  cluster.nodes.OnSilent(cluster.node(2), kStrong, kNow + 1s);
  const auto failed = {kStrongLocal, StaleBy(1s), AtLeast({.index = 9}), AsOf(10)};
  for (const Level& level : failed) EXPECT_FALSE(cluster.UsesOwnNode(level)) << ToString(level);
  for (const Level& level : {kEventual, StaleBy(2s), AtLeast({.index = 8}), AsOf(8)}) {
    EXPECT_TRUE(cluster.UsesOwnNode(level)) << ToString(level);
  }
  cluster.Sample(2, 1ms);
  EXPECT_FALSE(cluster.UsesOwnNode(StaleBy(1s))) << "a lagging node reports good health too";
  cluster.now += 3s;
  cluster.Sample(2, 1ms);
  for (const Level& level : failed) EXPECT_TRUE(cluster.UsesOwnNode(level)) << ToString(level);
}

TEST(NodeSelector, EventualReadsReturnToAnOwnNodeThatStaysWithoutALeader) {
  MeasuredCluster cluster(/*seed=*/1, /*own=*/2);
  cluster.nodes.OnOutrun(cluster.node(2), kEventual, kNow);
  EXPECT_FALSE(cluster.UsesOwnNode(kEventual));
  cluster.now += 3s;
  cluster.nodes.OnOutrun(cluster.node(2), StaleBy(1s), cluster.now);
  EXPECT_TRUE(cluster.UsesOwnNode(kEventual));
}

using Action = SilenceDetector::Action;

TEST(SilenceDetector, ANodeIsSilentFromAnOverduePingUntilItSendsAnything) {
  SilenceDetector detector;
  detector.OnSent(kNow);
  detector.OnSent(kNow + 500ms);
  EXPECT_EQ(detector.Check(kNow + 539ms, 270ms), Action::kNone);
  EXPECT_EQ(detector.Check(kNow + 540ms, 270ms), Action::kPing);
  EXPECT_EQ(detector.Check(kNow + 1349ms, 270ms), Action::kNone);
  EXPECT_EQ(detector.Check(kNow + 1350ms, 270ms), Action::kReportSilence);
  detector.OnSent(kNow + 2s);
  EXPECT_TRUE(detector.silent());
  detector.OnReceived();
  EXPECT_FALSE(detector.silent());
}

TEST(SilenceDetector, ASlowRequestOrALateCheckIsNoSilence) {
  SilenceDetector detector;
  detector.OnSent(kNow);
  EXPECT_EQ(detector.Check(kNow + 10s, 50us), Action::kPing);
  EXPECT_EQ(detector.Check(kNow + 10s + 200ms, 50us), Action::kNone);
  detector.OnReceived();
  EXPECT_EQ(detector.Check(kNow + 1h, 50us), Action::kNone);
}

}  // namespace
}  // namespace quorate::internal::node_selector_test
