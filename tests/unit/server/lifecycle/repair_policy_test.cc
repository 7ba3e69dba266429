// A corrupt member discards its database only if enough intact copies remain.
#include "src/server/lifecycle/repair_policy.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string_view>

namespace quorate::server::repair_policy_test {
namespace {

// Each letter is a voter, and the first is this node: corrupt, passed the check, unchecked, passed
// only an old check, passed with a different hash, lost its state, or unreachable (-).
RepairPolicy::Input Voters(std::string_view letters) {
  const std::map<char, RepairPolicy::Member> kinds = {{'c', {Fitness::kCorrupt, {{10, 7}}}},
                                                      {'p', {Fitness::kFit, {{9, 6}, {10, 7}}}},
                                                      {'u', {Fitness::kFit}},
                                                      {'o', {Fitness::kFit, {{9, 6}}}},
                                                      {'d', {Fitness::kFit, {{10, 8}}}},
                                                      {'l', {Fitness::kCatchingUp}}};
  RepairPolicy::Input input{.self = 1, .first_open_check = 10};
  for (raft::NodeId id = 1; id <= letters.size(); ++id) {
    input.voters.incoming.push_back(id);
    if (letters[id - 1] != '-') input.reachable[id] = kinds.at(letters[id - 1]);
  }
  return input;
}

// The number of seconds in one hour in which the decision is made.
int Count(const RepairPolicy::Input& input, bool RepairPolicy::Decision::* decision) {
  RepairPolicy policy;
  int count = 0;
  for (std::chrono::seconds now{0}; now < std::chrono::hours(1); ++now) {
    if (policy.Decide(input, now).*decision) ++count;
  }
  return count;
}

bool Repairs(const RepairPolicy::Input& input) {
  return Count(input, &RepairPolicy::Decision::may_discard) > 0;
}

TEST(RepairPolicy, NeedsAMajorityThatHasPassedTheSameCheck) {
  for (const char* voters : {"cpp", "cppp", "ccppp", "c-ppp"}) {
    EXPECT_TRUE(Repairs(Voters(voters))) << voters;
  }
  for (const char* voters :
       {"ppp", "c", "cp", "cp-", "cpu", "coo", "cpd", "cpl", "ccp", "ccc", "cpp-", "cccpp"}) {
    EXPECT_FALSE(Repairs(Voters(voters))) << voters;
  }
}

TEST(RepairPolicy, RepairsLearnersButCountsOnlyVoters) {
  RepairPolicy::Input input = Voters("cpp-");
  input.voters = {{2}, {}};
  EXPECT_TRUE(Repairs(input));
  input.voters = {{1, 2, 4}, {}};
  EXPECT_FALSE(Repairs(input));
  input.voters = {{1, 2, 3}, {1, 2, 4}};
  EXPECT_FALSE(Repairs(input)) << "a joint configuration needs both majorities";
}

TEST(RepairPolicy, GivesPeersTimeToWithdrawTheirHashes) {
  RepairPolicy policy;
  std::chrono::seconds now{0};
  for (const char* voters : {"cpp", "cpp", "cpp", "cpu", "cpp", "cpp", "cpp"}) {
    EXPECT_FALSE(policy.Decide(Voters(voters), ++now).may_discard);
  }
  EXPECT_TRUE(policy.Decide(Voters("cpp"), ++now).may_discard);
}

TEST(RepairPolicy, AnUnfitVoterTakesOverOnlyToSupplyASnapshot) {
  using Ids = std::vector<raft::NodeId>;
  for (const Fitness fitness :
       {Fitness::kUnknown, Fitness::kSuspended, Fitness::kSlow, Fitness::kDiskFull}) {
    RepairPolicy::Input input = Voters("cuucl-u");
    input.voters.incoming.pop_back();
    input.reachable[2].fitness = fitness;
    EXPECT_EQ(SuccessorsOfCorruptLeader(input, /*snapshot_needed=*/false), Ids{3});
    EXPECT_EQ(SuccessorsOfCorruptLeader(input, /*snapshot_needed=*/true), (Ids{3, 2}));
  }
}

TEST(RepairPolicy, StartsFewChecksAndOnlyIfTheyCanHelp) {
  EXPECT_EQ(Count(Voters("ucu"), &RepairPolicy::Decision::start_check), 9);
  for (const char* voters : {"uuu", "c", "uc-", "ucc"}) {
    EXPECT_EQ(Count(Voters(voters), &RepairPolicy::Decision::start_check), 0) << voters;
  }
}

}  // namespace
}  // namespace quorate::server::repair_policy_test
