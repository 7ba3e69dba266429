// Writes with ranges are limited by their measured time, whatever their price.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

#include "src/server/scheduler/overrun_share.h"
#include "src/server/scheduler/range_timer.h"
#include "src/server/scheduler/write_pacer.h"
#include "tests/unit/server/scheduler/model_leader.h"

namespace quorate::server::slow_ranges_test {
namespace {

using namespace std::chrono_literals;
using Expense = WriteScheduler::Expense;

constexpr WriteDemand kCheap{.fixed = 8, .allowance = 160};
constexpr WriteDemand kRange{.fixed = 8, .allowance = 384, .has_range = true};
constexpr std::uint64_t kCount = 12'000;  // the price of counting 3,000 keys

// Sender 1 completes a few ranges, one after another.
void Teach(ModelLeader& leader, std::uint64_t nanos_per_unit, std::uint64_t price) {
  leader.nanos_per_unit = nanos_per_unit;
  for (int i = 0; i < 8; ++i) {
    leader.Add({1}, 1, kRange, price);
    leader.RoundTrips();
  }
}

Expense ExpenseOfLast(const ModelLeader& leader) {
  return leader.scheduler.ExpenseOf(leader.needs.size() - 1);
}

TEST(SlowRanges, FewEnterTheLogWhileOverrunsRest) {
  for (const std::uint64_t nanos : {400, 1'500, 10'000}) {
    for (const std::uint64_t price : {std::uint64_t{1'800}, kCount}) {
      for (const std::uint64_t senders : {1, 16, 64}) {
        ModelLeader leader;
        Teach(leader, nanos, price);
        leader.scheduler.SetOpenLanes({.overrun = false});
        for (std::uint64_t i = 0; i < 64; ++i) leader.Add({1 + i % senders}, 1, kRange, price);
        SCOPED_TRACE(testing::Message() << nanos << " ns, " << price << ", " << senders);
        raft::Duration total{0};
        WritePacer pacer;
        while (!leader.log.empty()) {
          const raft::Duration round = leader.TimeOf(leader.Commit().size() * price);
          pacer.OnApplied(Expense::kUnpacedRange, round, leader.now);
          EXPECT_LE(round, 2 * WriteScheduler::kMaxBurst);
          total += round;
          const bool has_room = pacer.Open(/*flushing=*/false, leader.now).unpaced_ranges;
          leader.scheduler.SetOpenLanes({.overrun = false, .unpaced_ranges = has_room});
        }
        EXPECT_LE(total, OverrunShare::kLongCredit / OverrunShare::kPeriodFactor +
                             2 * WriteScheduler::kMaxBurst);
      }
    }
  }
}

TEST(SlowRanges, EachIsAnOverrunOnceTheUnpacedOnesHaveUsedTheirShare) {
  ModelLeader leader;
  Teach(leader, 350, kCount);
  leader.scheduler.SetOpenLanes({.unpaced_ranges = false});
  leader.Add({1}, 1, kRange, kCount);
  EXPECT_EQ(ExpenseOfLast(leader), Expense::kOverrun);
}

TEST(SlowRanges, AnOccasionalOneOfANewSenderIsNotDeferred) {
  ModelLeader leader;
  Teach(leader, 1'000, kCount);
  leader.Add({2}, 1, kRange, kCount);
  EXPECT_GT(leader.scheduler.ExpectedTimeOf(leader.log.back().ticket), 0ms);
  EXPECT_EQ(ExpenseOfLast(leader), Expense::kOverrun);
  EXPECT_EQ(leader.RoundTrips(), 1);
}

TEST(SlowRanges, AWholeBonusPaysForNoOtherRangeOfItsChain) {
  ModelLeader leader;
  Teach(leader, 1'000, kCount);
  leader.Add({2}, 3, kRange, kCount);
  EXPECT_EQ(leader.Commit().size(), 1U);
}

TEST(SlowRanges, ADeferredOneIsNotOvertakenByLaterOnes) {
  ModelLeader leader;
  leader.nanos_per_unit = 1'000;
  leader.Add({1}, 1, kRange, 5 * kCount);
  leader.RoundTrips();
  leader.Add({2}, 1, kRange, 5 * kCount);
  leader.scheduler.SetOpenLanes({.overrun = false});
  leader.Add({1}, 1, kRange, 5 * kCount);
  leader.Commit();
  leader.scheduler.SetOpenLanes({});
  EXPECT_EQ(leader.scheduler.Next().value().ticket, 1U);
}

TEST(SlowRanges, TheBonusesOfCheapWritesPayForFew) {
  ModelLeader leader;
  Teach(leader, 1'000, kCount);
  leader.scheduler.SetOpenLanes({.overrun = false});
  leader.Add({1}, 100, kCheap);
  leader.Add({1}, 20, kRange, kCount);
  EXPECT_LE(leader.Commit().size(), 102U);
}

TEST(SlowRanges, AShortRangeKeepsTheBalanceOfItsChain) {
  ModelLeader leader;
  Teach(leader, 10'000, kCount);
  leader.Add({2}, 100, kCheap);
  leader.Add({2}, 1, kRange);
  leader.Add({2}, 1, kCheap, 50'000);
  EXPECT_EQ(leader.Commit().size(), 102U);
}

TEST(SlowRanges, ALightLoadDoesNotWaitForTheRestOfAnotherSender) {
  constexpr std::uint64_t kMedium = 1'000;
  ModelLeader leader;
  Teach(leader, 1'000, kMedium);
  leader.scheduler.SetOpenLanes({.overrun = false});
  leader.Add({2}, 4, kRange, kCount);
  leader.Commit();
  leader.Add({1}, 1, kRange, kMedium);
  EXPECT_TRUE(leader.LastIsInLog());
}

TEST(SlowRanges, TheFirstDeferralPacesTheRangesBehindIt) {
  ModelLeader leader;
  leader.nanos_per_unit = 1'000;
  leader.scheduler.SetOpenLanes({.overrun = false});
  leader.Add({1}, 20, kRange, 2 * kCount);
  EXPECT_TRUE(leader.Commit().empty());
  leader.scheduler.SetOpenLanes({});
  leader.StartQueued();
  ASSERT_GT(leader.log.size(), 1U);
  for (const WriteScheduler::Start& entry : leader.log) {
    EXPECT_EQ(leader.scheduler.ExpenseOf(entry.ticket), Expense::kOverrun);
  }
}

TEST(SlowRanges, AShortRangeAfterABulkOneDoesNotRest) {
  ModelLeader leader;
  leader.nanos_per_unit = 1'000;
  leader.Add({1}, 1, kRange, 600'000);
  leader.RoundTrips();
  leader.scheduler.SetOpenLanes({.overrun = false});
  leader.Add({1}, 1, kRange);
  EXPECT_TRUE(leader.LastIsInLog());
}

TEST(SlowRanges, AKnownSenderIsPacedAndNotDeferred) {
  ModelLeader leader;
  Teach(leader, 1'000, kCount);
  leader.Add({1}, 4, kRange, kCount);
  EXPECT_EQ(ExpenseOfLast(leader), Expense::kOverrun);
  const raft::Duration expected = leader.scheduler.ExpectedTimeOf(leader.log.back().ticket);
  EXPECT_NEAR(static_cast<double>(expected.count()), 12'000, 200);
  leader.Add({1}, 1, kCheap);
  EXPECT_EQ(ExpenseOfLast(leader), Expense::kOrdinary);
  EXPECT_EQ(leader.RoundTrips(), 1);
}

TEST(SlowRanges, OneAtATimeWithinTheBonusNeedsNoRest) {
  ModelLeader leader;
  Teach(leader, 350, kCount);
  leader.Add({1}, 1, kRange, kCount);
  EXPECT_EQ(ExpenseOfLast(leader), Expense::kUnpacedRange);
  leader.Add({1}, 1, kRange, kCount);
  EXPECT_EQ(ExpenseOfLast(leader), Expense::kOverrun);
}

TEST(SlowRanges, ShortRangesOfOthersDoNotRestAndTheSendersOwnRecover) {
  ModelLeader leader;
  Teach(leader, 1'000, kCount);
  leader.Add({1}, 300, kRange);
  leader.scheduler.SetOpenLanes({.overrun = false});
  leader.Add({2}, 1, kRange);
  EXPECT_TRUE(leader.LastIsInLog());
  EXPECT_EQ(ExpenseOfLast(leader), Expense::kUnpacedRange);
  leader.scheduler.SetOpenLanes({});
  leader.StartQueued();
  EXPECT_LE(leader.RoundTrips(), 2);
}

TEST(SlowRanges, NothingIsPacedIfApplyingTakesNoTime) {
  ModelLeader leader;
  Teach(leader, 0, kCount);
  leader.scheduler.SetOpenLanes({.overrun = false});
  leader.Add({1}, 8, kRange, kCount);
  EXPECT_EQ(leader.RoundTrips(), 1);
}

TEST(SlowRanges, AWithdrawnBonusLeavesTheDemand) {
  ModelLeader leader;
  Teach(leader, 1'000, kCount);
  leader.Add({2}, 1, kRange);
  EXPECT_GT(leader.log.back().allowance, kRange.allowance);
  leader.scheduler.WithdrawBonus(leader.log.back());
  EXPECT_EQ(leader.log.back().allowance, kRange.allowance);
}

TEST(RangeTimer, FollowsTheMeasurementsAndForgetsAnIdleSender) {
  RangeTimer timer;
  EXPECT_EQ(timer.TimeFor(3'000), 1ms);
  for (int i = 0; i < 20; ++i) timer.Measure({.total = 1'000, .elapsed = 40ms});
  for (int i = 0; i < 20; ++i) timer.Measure({.total = 1'000, .elapsed = 2ms});
  EXPECT_EQ(timer.TimeFor(1'000), 2ms);
  timer.Remember({1}, 10, 1h);
  timer.Remember({2}, 1'000, 1h);
  EXPECT_EQ(timer.SlowPriceOf({1}), 0U);
  EXPECT_GT(timer.SlowPriceOf({2}), 0U);
  timer.Sweep(1h + OverrunShare::kRemembered);
  EXPECT_EQ(timer.SlowPriceOf({2}), 0U);
}

}  // namespace
}  // namespace quorate::server::slow_ranges_test
