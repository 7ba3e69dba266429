// Tests every policy that chooses a successor with every value of Fitness.
#include "src/server/leader_transfer/successor_ranking.h"

#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <string_view>
#include <utility>
#include <vector>

#include "src/server/leader_transfer/leader_transfer_policy.h"
#include "src/server/leader_transfer/preferred_leader_policy.h"
#include "src/server/leader_transfer/replication_policy.h"
#include "src/server/leader_transfer/stalled_leader_policy.h"
#include "src/server/lifecycle/repair_policy.h"

namespace quorate::server::successor_ranking_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Ids = std::vector<raft::NodeId>;

// In each of these functions, node 1 leads and has the policy's reason to leave. Nodes 2 and 3 keep
// up and have the given fitness. Node 2 has the higher priority. They return the successors.

Ids PreferredLeader(Fitness second, Fitness third) {
  PreferredLeaderPolicy policy;
  PreferredLeaderPolicy::Input input{.self = 1, .leader = 1, .term = 1, .reaches = {2, 3}};
  input.peers[2] = {{.priority = 2, .fitness = second, .reaches = {1, 3}}, true, true};
  input.peers[3] = {{.priority = 1, .fitness = third, .reaches = {1, 2}}, true, true};
  policy.ChooseTargets(input, seconds(0));
  return policy.ChooseTargets(input, seconds(60));
}

Ids SlowLeader(Fitness second, Fitness third) {
  return LeaderTransferPolicy::FasterCandidates(
      {.commit_latency = seconds(1),
       .candidates = {{2, milliseconds(1)}, {3, milliseconds(1)}},
       .priorities = {{2, 2}, {3, 1}},
       .fitness = {{2, second}, {3, third}}});
}

template <bool kSnapshotNeeded>
Ids CorruptLeader(Fitness second, Fitness third) {
  return SuccessorsOfCorruptLeader(
      {.self = 1,
       .voters = {{1, 2, 3}, {}},
       .reachable = {{1, {Fitness::kCorrupt}}, {2, {second}}, {3, {third}}}},
      kSnapshotNeeded);
}

Ids StalledLeader(Fitness second, Fitness third) {
  StalledLeaderPolicy policy;
  const StalledLeaderPolicy::Input input{.self = 1,
                                         .leader = 1,
                                         .stalled = true,
                                         .others = {{2, {second, 2, true}}, {3, {third, 1, true}}}};
  policy.Decide(input, seconds(0));
  return policy.Decide(input, seconds(60)).successors;
}

// The links fail after ten seconds. Nodes 4 and 5 add votes, and their logs are too short to win.
Ids StalledReplication(Fitness second, Fitness third) {
  ReplicationPolicy policy;
  ReplicationPolicy::Input input{
      .self = 1, .term = 1, .voters = {{1, 2, 3, 4, 5}, {}}, .commit = 10, .last = 10};
  input.followers[2] = {.match = 10, .responds = true, .fitness = second, .priority = 2};
  input.followers[3] = {.match = 10, .responds = true, .fitness = third, .priority = 1};
  input.followers[4] = input.followers[5] = {.match = 9, .responds = true};
  for (raft::Time now{0}; now < seconds(30); now += kLinkTick) {
    if (now == seconds(10)) ++input.last;
    for (auto& [id, follower] : input.followers) follower.delivery.blocked = now >= seconds(10);
    const raft::NodeId successor = policy.Tick(input).successor;
    if (successor != raft::kNoNode) return {successor};
  }
  return {};
}

Ids Shutdown(Fitness second, Fitness third) {
  return RankSuccessors(
      {{.id = 2, .fitness = second, .priority = 2}, {.id = 3, .fitness = third, .priority = 1}},
      Urgency::kLeaving);
}

constexpr std::array kPolicies = {
    PreferredLeader, CorruptLeader<false>, SlowLeader, CorruptLeader<true>,
    StalledLeader,   StalledReplication,   Shutdown};

struct Row {
  Fitness fitness;
  std::string_view accepted_by;  // an x for each of kPolicies that accepts it
};

// From the best successor to the worst.
constexpr std::array kRows = {
    Row{Fitness::kFit, "xxxxxxx"},           //
    Row{Fitness::kUnknown, "--xxxxx"},       //
    Row{Fitness::kSuspended, "---xxxx"},     //
    Row{Fitness::kSlow, "---xxxx"},          //
    Row{Fitness::kCatchingUp, "-----xx"},    //
    Row{Fitness::kGaveWay, "----xxx"},       //
    Row{Fitness::kCorrupt, "----xxx"},       //
    Row{Fitness::kDiskFull, "---xxxx"},      //
    Row{Fitness::kDiskStalled, "------x"},   // it cannot store its vote, which an election needs
    Row{Fitness::kIsolated, "-----xx"},      //
    Row{Fitness::kShuttingDown, "-----xx"},  //
};
static_assert(kRows.size() == static_cast<std::size_t>(Fitness::kLast) + 1);

Ids ExpectedSuccessors(std::size_t policy, std::size_t second, std::size_t third) {
  Ids expected = second <= third ? Ids{2, 3} : Ids{3, 2};
  std::erase_if(expected, [&](raft::NodeId id) {
    return kRows[id == 2 ? second : third].accepted_by[policy] != 'x';
  });
  if (kPolicies[policy] != StalledReplication || expected.size() < 2) return expected;
  // A leader that gives way steps down at once, so it has only one attempt. It doubts a voter that
  // has had the same fault, which therefore follows a corrupt one.
  const auto pair = std::pair(kRows[second].fitness, kRows[third].fitness);
  if (pair == std::pair(Fitness::kGaveWay, Fitness::kCorrupt)) return {3};
  if (pair == std::pair(Fitness::kCorrupt, Fitness::kGaveWay)) return {2};
  return {expected.front()};
}

TEST(SuccessorRanking, EveryPolicyWithEveryPairOfFitnessValues) {
  for (std::size_t policy = 0; policy < kPolicies.size(); ++policy) {
    for (std::size_t second = 0; second < kRows.size(); ++second) {
      for (std::size_t third = 0; third < kRows.size(); ++third) {
        EXPECT_EQ(kPolicies[policy](kRows[second].fitness, kRows[third].fitness),
                  ExpectedSuccessors(policy, second, third))
            << "policy " << policy << ", rows " << second << " and " << third;
      }
    }
  }
}

TEST(SuccessorRanking, ADoubtfulFitVoterFollowsASlowOneButPrecedesAFullOne) {
  EXPECT_EQ(RankSuccessors({{.id = 2, .fitness = Fitness::kDiskFull, .priority = 9},
                            {.id = 3, .fitness = Fitness::kFit, .promising = false},
                            {.id = 4, .fitness = Fitness::kSlow}},
                           Urgency::kLeaving),
            (Ids{4, 3, 2}));
}

TEST(SuccessorRanking, PriorityPrecedesMeritAndTheLowestIdWinsATie) {
  EXPECT_EQ(RankSuccessors({{.id = 5}, {.id = 2}, {.id = 3, .merit = 7}, {.id = 4, .priority = 1}},
                           Urgency::kLeaving),
            (Ids{4, 3, 2, 5}));
}

}  // namespace
}  // namespace quorate::server::successor_ranking_test
