// Leader leases in clusters of real cores, with voters that promise nothing and links that stall.
#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>
#include <variant>
#include <vector>

#include "base/assert.h"
#include "cluster.h"
#include "raft/injected_bugs.h"

namespace quorate {

// Replaces base/assert.cc, which quorate_controlled leaves out.
void AssertFailed(const char* condition, const char* why, const char*, int) {
  throw golden::BrokenInvariant{std::string(why) + " (" + condition + ")"};
}

namespace golden {
namespace {

constexpr raft::Duration kMs{1'000};

void StartThree(Cluster& cluster) {
  std::vector<raft::Member> members;
  for (raft::NodeId id = 1; id <= 3; ++id) members.push_back({id, UuidOf(id, 1), "n"});
  raft::Configuration base = raft::Configuration::Bootstrap(members);
  base.incarnation = 1;
  base.established = true;
  cluster.verbosity = Verbosity::kNone;
  cluster.options.lease_reads = true;
  for (raft::NodeId id = 1; id <= 3; ++id) {
    cluster.Add(id, base, {});
    cluster.Start(id, 0);
  }
}

raft::NodeId LeaderOf(Cluster& cluster) {
  for (auto& [id, node] : cluster.nodes()) {
    if (node.core->role() == raft::Role::kLeader) return id;
  }
  return raft::kNoNode;
}

// Removes the promises from all replies.
void SayNothing(Cluster& cluster) {
  for (auto& [link, queue] : cluster.network) {
    for (InFlight& one : queue) {
      if (auto* beat = std::get_if<raft::HeartbeatReply>(&one.message.body)) beat->withholds = {};
      if (auto* ack = std::get_if<raft::AppendReply>(&one.message.body)) ack->withholds = {};
    }
  }
}

TEST(Lease, NeedsAPromise) {
  Cluster cluster;
  cluster.latency = kMs;
  StartThree(cluster);
  for (int ms = 0; ms < 3000; ++ms) {
    cluster.Run(kMs);
    SayNothing(cluster);
  }
  ASSERT_NE(LeaderOf(cluster), raft::kNoNode);
  raft::Raft& leader = cluster.Core(LeaderOf(cluster));
  ASSERT_TRUE(leader.last_confirmed());
  EXPECT_FALSE(leader.CommittedUnderLease(cluster.now)) << "nobody has promised anything";

  cluster.Run(100 * kMs);
  EXPECT_TRUE(leader.CommittedUnderLease(cluster.now)) << "the promises have arrived";
}

TEST(Lease, EndsBeforeThePromises) {
  Cluster cluster;
  StartThree(cluster);
  cluster.Run(3000 * kMs);
  ASSERT_NE(LeaderOf(cluster), raft::kNoNode);
  raft::Raft& leader = cluster.Core(LeaderOf(cluster));
  ASSERT_TRUE(leader.last_confirmed());
  const raft::Time confirmed = *leader.last_confirmed();
  EXPECT_EQ(leader.CommittedUnderLease(confirmed + 498 * kMs), leader.commit());
  EXPECT_FALSE(leader.CommittedUnderLease(confirmed + 499 * kMs));

  leader.OnClockJump();
  EXPECT_FALSE(leader.CommittedUnderLease(cluster.now));
  cluster.Run(100 * kMs);
  EXPECT_TRUE(leader.CommittedUnderLease(cluster.now)) << "a round begun since is confirmed";

  ASSERT_TRUE(
      std::holds_alternative<raft::NodeId>(leader.TransferLeadership(cluster.now, raft::kNoNode)));
  cluster.Pump(leader.id());
  EXPECT_FALSE(leader.CommittedUnderLease(cluster.now)) << "it has told another to campaign";
}

// Whether node 2 votes for node 3 although it has just heard from the leader of an earlier term.
// Its term has risen since, for example through a delayed reply. It knows no leader and has not
// voted, so only its promise prevents the vote.
bool VotesInALaterTerm(raft::InjectedBug control) {
  raft::InitialState initial;
  initial.base_configuration = raft::Configuration::Bootstrap(
      {{1, UuidOf(1, 1), "a"}, {2, UuidOf(2, 1), "b"}, {3, UuidOf(3, 1), "c"}});
  initial.base_configuration.incarnation = 1;
  initial.base_configuration.established = true;
  initial.hard_state.term = 1;
  raft::Options options;
  const raft::ScopedInjectedBug injected(control);
  raft::Time now = 3600'000 * kMs;
  raft::Raft voter(options, {2, UuidOf(2, 1), 7}, initial, now, 1);
  now += 1000 * kMs;
  voter.Step(now, {1, 2, UuidOf(1, 1), 1, raft::Heartbeat{}});
  voter.Step(now, {3, 2, UuidOf(3, 1), 2, raft::HeartbeatReply{}});
  raft::VoteRequest request;
  request.for_term = 2;
  voter.Step(now + 400 * kMs, {3, 2, UuidOf(3, 1), 2, request});
  return voter.hard_state().vote == 3;
}

TEST(Lease, APromiseOutlivesItsTerm) {
  EXPECT_FALSE(VotesInALaterTerm(raft::InjectedBug::kNone));
  EXPECT_TRUE(VotesInALaterTerm(raft::InjectedBug::kVoteInSameTerm)) << "the mistake is not seen";
}

// A follower reaches the leader over a link that occasionally stalls for about an election timeout.
// The third node cannot hear the leader. A former leader may have been suspended, so its lease is
// remembered.
class StallingLink {
 public:
  explicit StallingLink(std::uint64_t seed) : random_(seed) {
    cluster_.latency = 50 * kMs;
    cluster_.sync_time = 10 * kMs;
    StartThree(cluster_);
  }

  void Run(int ms) {
    for (; ms > 0; --ms) {
      if (leader_ != raft::kNoNode && cluster_.now >= next_) Stall();
      if (cluster_.now >= until_) cluster_.held.clear();
      cluster_.Run(kMs);
      for (auto& [id, node] : cluster_.nodes()) Look(*node.core);
    }
  }

  int elections = 0;
  int too_early = 0;

 private:
  struct Lease {
    raft::Term term = 0;
    raft::Time until{0};
  };

  void Stall() {
    const raft::NodeId reached = leader_ % 3 + 1;
    const raft::NodeId other = reached % 3 + 1;
    cluster_.cut = {{leader_, other}, {other, leader_}};
    cluster_.held = {{leader_, reached, Lane::kAppend}, {leader_, reached, Lane::kControl}};
    until_ = cluster_.now + (500 + random_() % 35) * kMs;
    next_ = cluster_.now + 1500 * kMs;
  }

  void Look(const raft::Raft& core) {
    if (core.role() != raft::Role::kLeader) return;
    if (core.lease_until()) leases_[core.id()] = {core.term(), *core.lease_until()};
    if (led_.contains(core.term())) return;
    led_[core.term()] = core.id();
    ++elections;
    for (const auto& [id, lease] : leases_) {
      if (id != core.id() && lease.term < core.term() && cluster_.now < lease.until) ++too_early;
    }
    leader_ = core.id();
    next_ = cluster_.now + 1000 * kMs;
  }

  std::mt19937_64 random_;
  Cluster cluster_;
  raft::NodeId leader_ = raft::kNoNode;
  std::map<raft::NodeId, Lease> leases_;
  std::map<raft::Term, raft::NodeId> led_;
  raft::Time next_{0};
  raft::Time until_{0};
};

TEST(Lease, NobodyIsElectedBeforeItEnds) {
  int elections = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    StallingLink link(seed);
    link.Run(20'000);
    elections += link.elections;
    EXPECT_EQ(link.too_early, 0) << "seed " << seed;
  }
  EXPECT_GT(elections, 100);
}

}  // namespace
}  // namespace golden
}  // namespace quorate
