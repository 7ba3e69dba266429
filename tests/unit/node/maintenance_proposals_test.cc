// When the leader proposes the expiry of leases and the removal of history.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "client/proto/wire.pb.h"
#include "src/node/expiry/expiry_plan.h"
#include "src/node/expiry/session_keeper.h"

namespace quorate::server::maintenance_proposals_test {
namespace {

using Operations = std::vector<wire::Command::OperationCase>;

constexpr raft::Term kTerm = 3;
constexpr raft::Time kNow{1'500'000};

ExpiryPlan PlanOf(bool leases, int history_steps) {
  ExpiryPlan plan{.more = leases};
  if (leases) plan.commands.emplace_back().mutable_expire_leases();
  for (int i = 0; i < history_steps; ++i) plan.commands.emplace_back().mutable_maintain_history();
  return plan;
}

Operations Propose(SessionKeeper& keeper, const ExpiryPlan& plan,
                   const storage::SessionStats& stats) {
  keeper.Lead(kTerm, 0, raft::Time{0});
  Operations operations;
  if (!keeper.Look(kTerm, stats, kNow)) return operations;
  for (const Bytes& encoded : keeper.Propose(kTerm, plan, stats, kNow)) {
    wire::Command command;
    EXPECT_TRUE(command.ParseFromString(std::string(encoded.view())));
    EXPECT_GT(command.stamp_us(), 0U);
    operations.push_back(command.operation_case());
  }
  return operations;
}

TEST(MaintenanceProposals, TheClockRunsOnlyWhileLeasesOrHistoryNeedIt) {
  const auto stamps_in_130_seconds = [](storage::SessionStats stats) {
    SessionKeeper keeper;
    keeper.Lead(kTerm, 0, raft::Time{0});
    int stamps = 0;
    for (raft::Time now{0}; now <= std::chrono::seconds(130); now += SessionKeeper::kLookEvery) {
      if (!keeper.Look(kTerm, stats, now) || keeper.Propose(kTerm, {}, stats, now).empty())
        continue;
      ++stamps;
      stats.clock_us = keeper.Stamp(kTerm, now);
      keeper.Proposed(/*executed=*/true, stats, now);
    }
    return stamps;
  };
  EXPECT_GE(stamps_in_130_seconds({.leases = 1}), 100);
  EXPECT_GE(stamps_in_130_seconds({.open = 1}), 100);
  EXPECT_EQ(stamps_in_130_seconds({.history_pending = true}), 2);
  EXPECT_EQ(stamps_in_130_seconds({}), 0);
}

TEST(MaintenanceProposals, DueWorkCarriesTheStamp) {
  SessionKeeper keeper;
  EXPECT_EQ(Propose(keeper, PlanOf(/*leases=*/true, 2), {.leases = 1}),
            (Operations{wire::Command::kExpireLeases, wire::Command::kMaintainHistory,
                        wire::Command::kMaintainHistory}));
}

TEST(MaintenanceProposals, OnlyABacklogOfHistoryShortensThePause) {
  for (const bool backlog : {false, true}) {
    SessionKeeper keeper;
    Propose(keeper, PlanOf(/*leases=*/false, 1), {.history_pending = true});
    keeper.Proposed(/*executed=*/true, {.history_pending = true, .history_backlog = backlog}, kNow);
    EXPECT_EQ(keeper.NextLook(), backlog ? kNow : kNow + SessionKeeper::kLookEvery);
  }
}

}  // namespace
}  // namespace quorate::server::maintenance_proposals_test
