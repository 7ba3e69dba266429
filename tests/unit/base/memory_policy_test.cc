// The rules of src/memory/policy.h. Most rows come in pairs, one on each side of a limit.
#include <gtest/gtest.h>

#include <cstddef>
#include <vector>

#include "src/memory/policy.h"

namespace quorate::memory::memory_policy_test {

using enum Purpose;

constexpr std::size_t kKiB = 1 << 10;
constexpr std::size_t kMiB = 1 << 20;
// Large holders may fill 72 MiB, modest ones 84 MiB and gateways 90 MiB. A modest holder has at
// most 8 MiB, and memory is scarce above 60 MiB.
constexpr std::size_t kLimit = 96 * kMiB;

constexpr PoolState Used(std::size_t mebibytes, std::size_t bytes = 0) {
  return {.limit = kLimit, .used = mebibytes * kMiB + bytes};
}
constexpr PoolState Awaited(std::size_t used_mebibytes, std::size_t awaited_mebibytes) {
  return {.limit = kLimit, .used = used_mebibytes * kMiB, .awaited = awaited_mebibytes * kMiB};
}
constexpr HolderState User(std::size_t held_by_user, std::size_t overhead = 0) {
  return {.held_by_user = held_by_user, .overhead_of_user = overhead, .has_user = true};
}

constexpr HolderState kSettled{};
constexpr HolderState kNewcomer{.on_probation = true};
constexpr HolderState kGateway{.is_gateway = true, .on_probation = true};
constexpr PoolState kForwarding{
    .limit = kLimit, .used = kLimit, .forwarded = kKiB, .total_forwarded = kKiB};
constexpr PoolState kNativeLimit{.limit = kLimit, .used = 0, .total_limit = 2 * kLimit};

constexpr Decision kYes{.granted = true};
constexpr Decision kNo{};
constexpr Decision kYesOnProbation{.granted = true, .starts_probation = true};
constexpr Decision kNoOnProbation{.starts_probation = true};

struct Row {
  PoolState pool;
  HolderState holder;
  Claim claim;
  Decision expected;
};

void Check(const std::vector<Row>& rows) {
  for (const Row& row : rows) {
    const Decision decision = Decide(row.pool, row.holder, row.claim);
    EXPECT_EQ(decision.granted, row.expected.granted) << "row " << &row - rows.data();
    EXPECT_EQ(decision.starts_probation, row.expected.starts_probation)
        << "row " << &row - rows.data();
  }
}

TEST(MemoryPolicy, Buffers) {
  Check({
      // A small holder may fill the pool, and does not count what gateways forward.
      {Used(95, 896 * kKiB), kNewcomer, {kBuffer, 128 * kKiB}, kYes},
      {Used(95, 897 * kKiB), kNewcomer, {kBuffer, 128 * kKiB}, kNo},
      {Used(90), kSettled, {kBuffer, 129 * kKiB}, kNo},
      {Used(90), User(kMiB - 1), {kBuffer, 1}, kYes},
      {Used(90), User(kMiB), {kBuffer, 1}, kNo},
      {kForwarding, kSettled, {kBuffer, kKiB}, kYes},
      {kForwarding, kSettled, {kBuffer, kKiB + 1}, kNo},
      // Modest holders.
      {Used(76), kSettled, {kBuffer, 8 * kMiB}, kYes},
      {Used(76, 1), kSettled, {kBuffer, 8 * kMiB}, kNo},
      {Used(75), kSettled, {kBuffer, 8 * kMiB + 1}, kNoOnProbation},
      {Used(82), kGateway, {kBuffer, 8 * kMiB}, kYes},
      {Used(82, 1), kGateway, {kBuffer, 8 * kMiB}, kNo},
      {Used(83), User(15 * kMiB), {kBuffer, kMiB}, kYes},
      {Used(83), User(15 * kMiB + 1), {kBuffer, kMiB}, kNoOnProbation},
      // Newcomers.
      {Used(72), kNewcomer, {kBuffer, 4 * kMiB}, kYes},
      {Used(72, 1), kNewcomer, {kBuffer, 4 * kMiB}, kNoOnProbation},
      {Used(70), kNewcomer, {kBuffer, 4 * kMiB + 1}, kNoOnProbation},
      {Used(0), kNewcomer, {kBuffer, 8 * kMiB}, kYes},
      // Large holders, and the thresholds of a connection and a user.
      {Used(62), kSettled, {kBuffer, 10 * kMiB}, kYesOnProbation},
      {Used(62, 1), kSettled, {kBuffer, 10 * kMiB}, kNoOnProbation},
      {Used(74), User(0), {kBuffer, 10 * kMiB}, kYesOnProbation},
      {Used(63), {.held = 40 * kMiB}, {kBuffer, kMiB}, kYesOnProbation},
      {Used(63, 1), {.held = 40 * kMiB}, {kBuffer, kMiB}, kNoOnProbation},
      {Used(63), User(30 * kMiB, 30 * kMiB), {kBuffer, kMiB}, kYes},
      {Used(63, 1), User(30 * kMiB, 30 * kMiB), {kBuffer, kMiB}, kNoOnProbation},
      {kNativeLimit, User(60 * kMiB, 90 * kMiB), {kBuffer, 64 * kMiB}, kYesOnProbation},
  });
}

TEST(MemoryPolicy, RequestsAndWatches) {
  Check({
      {Used(92), User(90 * kMiB), {kRequest, 16 * kKiB, 12 * kMiB - 1}, kYesOnProbation},
      {Used(92), User(90 * kMiB), {kRequest, 16 * kKiB, 12 * kMiB}, kNoOnProbation},
      {Used(92), User(90 * kMiB), {kRequest, 16 * kKiB + 1}, kNoOnProbation},
      {Used(93), User(90 * kMiB), {kRequest, 1}, kNoOnProbation},
      {Used(80), kNewcomer, {kWatch, 16 * kKiB}, kYes},
      {Used(80), kNewcomer, {kWatch, 17 * kKiB}, kNoOnProbation},
      {Used(71), kNewcomer, {kWatch, kMiB}, kYes},
      {Used(80), kSettled, {kWatch, 128 * kKiB}, kYes},
      {Used(80), kSettled, {kWatch, 129 * kKiB}, kNoOnProbation},
      {Used(80), User(0), {kWatch, kMiB}, kYes},
  });
}

TEST(MemoryPolicy, RepliesAndLists) {
  constexpr HolderState kWaiting{.held = 40 * kMiB, .has_waiters = true};
  Check({
      {Used(95), kSettled, {kReply, 16 * kKiB}, kYes},
      {Used(90), kSettled, {kReply, 17 * kKiB}, kNo},
      {Used(89), kSettled, {kReply, 128 * kKiB}, kYes},
      {Awaited(76, 20), kSettled, {kReply, 8 * kMiB}, kYes},
      // A newcomer is not one of a crowd.
      {Used(72), {.crowd = 12 * kMiB, .on_probation = true}, {kReply, kMiB}, kYes},
      {Used(72), {.crowd = 12 * kMiB + 1, .on_probation = true}, {kReply, kMiB}, kNoOnProbation},
      // A large holder leaves headroom, and room for a waiter with precedence.
      {Used(59), kSettled, {kReply, 10 * kMiB}, kYesOnProbation},
      {Used(59, 1), kSettled, {kReply, 10 * kMiB}, kNoOnProbation},
      {Awaited(49, 20), kSettled, {kReply, 10 * kMiB}, kYesOnProbation},
      {Awaited(50, 20), kSettled, {kReply, 10 * kMiB}, kNoOnProbation},
      {Awaited(49, 10), kWaiting, {kReply, kMiB}, kYesOnProbation},
      {Awaited(50, 10), kWaiting, {kReply, kMiB}, kNoOnProbation},
      {Used(0), kSettled, {kList, kMiB, 48 * kMiB - 1}, kYes},
      {Used(0), kSettled, {kList, kMiB, 48 * kMiB}, kNo},
      {Used(0), kNewcomer, {kList, kMiB, 24 * kMiB - 1}, kYes},
      {Used(0), kNewcomer, {kList, kMiB, 24 * kMiB}, kNoOnProbation},
  });
}

TEST(MemoryPolicy, ExceptionsForTheClientPort) {
  constexpr HolderState kUsersGateway{.has_user = true, .is_gateway = true};
  Check({
      {Used(0), kSettled, {kGatewayInput, 1}, kNo},
      {Used(96), kGateway, {kGatewayInput, 64 * kKiB, 128 * kKiB, 128 * kKiB}, kYes},
      {Used(96), kGateway, {kGatewayInput, 1, 129 * kKiB}, kNo},
      {Used(96), kGateway, {kGatewayInput, 1, 0, 129 * kKiB}, kNo},
      {Used(90), kGateway, {kGatewayInput, 65 * kKiB}, kNo},
      {Used(89), kGateway, {kGatewayInput, kMiB}, kYes},
      {Used(0), kGateway, {kGatewayInput, kMiB, 129 * kKiB}, kNo},
      {Used(95), kUsersGateway, {kGatewayInput, 1, 4 * kMiB, 4 * kMiB}, kYes},
      {Used(95), kUsersGateway, {kGatewayInput, 1, 4 * kMiB, 4 * kMiB + 1}, kNo},
      {Used(71), User(70 * kMiB), {kExcessRequest, kKiB, 3 * kKiB}, kYes},
      {Used(71), User(70 * kMiB), {kExcessRequest, kKiB, 3 * kKiB + 1}, kNo},
      {Used(72), User(70 * kMiB), {kExcessRequest, kKiB}, kNo},
      {Used(0), kSettled, {kExcessRequest, kKiB}, kNo},
      {Used(96), kSettled, {kOperatorReply, 128 * kKiB}, kYes},
      {Used(89), kSettled, {kOperatorReply, kMiB}, kYes},
      {Used(89, 1), kSettled, {kOperatorReply, kMiB}, kNo},
      {Used(23), kSettled, {kDeepBacklog}, kYes},
      {Used(24), kSettled, {kDeepBacklog}, kNo},
      {Used(96), kGateway, {kDeepBacklog}, kYes},
      {Used(83), kSettled, {kPromise, 128 * kKiB, 896 * kKiB}, kYes},
      {Used(83), kSettled, {kPromise, 128 * kKiB, 897 * kKiB}, kNo},
      {Awaited(60, 2), kSettled, {kPromise, kMiB, kMiB}, kYes},
      {Awaited(60, 2), kSettled, {kPromise, kMiB, kMiB + 1}, kNo},
      {Used(88), kSettled, {kDrainingPromise, kMiB, kMiB}, kYes},
      {Used(88), kSettled, {kDrainingPromise, kMiB, kMiB + 1}, kNo},
  });
}

TEST(MemoryPolicy, SingleUses) {
  Check({
      {Used(0), kSettled, {kWait, 0, 24 * kMiB}, kYes},
      {Used(0), kSettled, {kWait, 0, 24 * kMiB + 1}, kNo},
      {Used(0), User(16 * kMiB), {kWait, 0, 50 * kMiB}, kYes},
      {Used(0), User(17 * kMiB), {kWait, 0, 50 * kMiB}, kNo},
      {Used(60), kSettled, {kGuessedReply}, kYes},
      {Used(60, 1), kSettled, {kGuessedReply}, kNo},
      {{.limit = 256 * kMiB}, kSettled, {kResultBurst}, kYes},
      {{.limit = 255 * kMiB}, kSettled, {kResultBurst}, kNo},
      {Used(95), kSettled, {kOverhead, kMiB}, kYes},
      {Used(95, 1), kSettled, {kOverhead, kMiB}, kNo},
      {Used(96), kSettled, {kScrape}, kYes},
      {Used(60), {.held = kMiB}, {kScrape}, kYes},
      {Used(61), {.held = kMiB}, {kScrape}, kNo},
      {Used(47), kSettled, {kKeepAlive}, kYes},
      {Used(48), kSettled, {kKeepAlive}, kNo},
  });
}

TEST(MemoryPolicy, WhatThePortTakesBack) {
  Check({
      {Used(60), {.held = 60 * kMiB}, {kHolding}, kYes},
      {Used(64), {.held = 40 * kMiB}, {kHolding}, kYes},
      {Used(64, 1), {.held = 40 * kMiB}, {kHolding}, kNo},
      {Used(90), {.held = 17 * kKiB}, {kHolding}, kYes},
      {Used(90, 1), {.held = 17 * kKiB}, {kHolding}, kNo},
      {Used(96), {.held = 16 * kKiB}, {kHolding}, kYes},
      {Used(96), User(90 * kMiB), {kHolding}, kYes},
      {Used(60), kSettled, {kStalledTransfer, 50 * kMiB}, kYes},
      {Used(64), kSettled, {kStalledTransfer, kMiB}, kYes},
      {Used(64), kSettled, {kStalledTransfer, kMiB + 1}, kNo},
      {Used(80), kSettled, {kStalledTransfer, 128 * kKiB}, kYes},
      {Used(80), {.held = 40 * kMiB}, {kStalledTransfer, 1}, kNo},
      {Used(71), kSettled, {kAllWatches, 66 * kMiB}, kYes},
      {Used(71), kSettled, {kAllWatches, 66 * kMiB + 1}, kNo},
      {Used(72), kSettled, {kAllWatches, 0}, kNo},
      {Used(84), User(0, 48 * kMiB), {kUserConnections}, kYes},
      {Used(67), User(0, 51 * kMiB), {kUserConnections}, kYes},
      {Used(67, 1), User(0, 51 * kMiB), {kUserConnections}, kNo},
      {Used(71), kSettled, {kUnusedConnection}, kYes},
      {Used(72), kSettled, {kUnusedConnection}, kNo},
  });
}

TEST(MemoryPolicy, Budgets) {
  struct BudgetRow {
    PoolState pool;
    Budget budget;
    std::size_t expected;
  };
  const std::vector<BudgetRow> rows = {
      {Used(90), Budget::kResponse, 48 * kMiB},       {Used(90), Budget::kEventPage, 72 * kMiB},
      {Used(90), Budget::kExpectedResult, 24 * kMiB}, {Used(8), Budget::kSpareResult, 512 * kKiB},
      {Used(40), Budget::kSpareResult, 20 * kKiB},    {Used(60), Budget::kSpareResult, 0},
      {Awaited(8, 1), Budget::kSpareResult, 0},       {Used(52), Budget::kBonusResults, 10 * kMiB},
      {Used(90), Budget::kChainResults, kLimit},      {Used(90), Budget::kConnections, 32 * kMiB},
      {Used(90), Budget::kFirstClients, kLimit / 5},  {Used(90), Budget::kSpareClients, 12 * kMiB},
      {Used(90), Budget::kScanClients, 32 * kMiB},    {Used(40), Budget::kReclaim, 0},
      {Used(70), Budget::kReclaim, 22 * kMiB},
  };
  for (const BudgetRow& row : rows) {
    EXPECT_EQ(BudgetFor(row.pool, row.budget), row.expected) << "row " << &row - rows.data();
  }
}

}  // namespace quorate::memory::memory_policy_test
