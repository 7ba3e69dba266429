// Cheap writes share a round trip, and expensive ones do not delay the writes of others.
#include "src/server/scheduler/write_scheduler.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <random>
#include <utility>
#include <vector>

#include "client/proto/wire.pb.h"
#include "src/server/auth/quotas.h"
#include "src/server/scheduler/write_pacer.h"
#include "tests/unit/server/scheduler/model_leader.h"

namespace quorate::server::write_scheduler_test {
namespace {

using namespace std::chrono_literals;
using Expense = WriteScheduler::Expense;
using Leader = ModelLeader;
using Tickets = ModelLeader::Tickets;

constexpr WriteDemand kCheap{.fixed = 8, .allowance = 160};
constexpr WriteDemand kTouch{.fixed = 8, .allowance = 160, .renews = true};
constexpr WriteDemand kRange{.fixed = 8, .allowance = 384, .has_range = true};
constexpr WriteDemand kLarge{.fixed = 10'000, .allowance = 160};
constexpr WriteDemand kHeavy{.fixed = 1'000'000};

TEST(WriteScheduler, CheapWritesShareARoundTripAlsoAfterAnExpensiveOne) {
  Leader leader;
  leader.Add({1}, 1, kCheap, 500'000);
  EXPECT_LE(leader.RoundTrips(), 3);
  leader.Add({1}, 2'000, kCheap);
  EXPECT_EQ(leader.RoundTrips(), 1);
}

TEST(WriteScheduler, CheapWritesBehindABulkWriteStayCheap) {
  Leader leader;
  leader.Add({1}, 1, kRange, 600'000);
  leader.Add({1}, 5, kCheap);
  leader.Commit();
  leader.Commit();
  ASSERT_EQ(leader.scheduler.ExpenseOf(0), Expense::kBulk);
  leader.scheduler.SetOpenLanes({.large = false, .overrun = false, .bulk = false});
  EXPECT_EQ(leader.Commit(), Tickets{0});
  EXPECT_EQ(leader.Commit(), (Tickets{1, 2, 3, 4, 5}));
}

TEST(WriteScheduler, APipelineOfBulkWritesIsDeferredOnlyAtItsStart) {
  const auto entries_of = [](int writes) {
    Leader leader;
    leader.Add({1}, 3, kRange, 600'000);
    leader.Commit();
    leader.Add({1}, writes - 3, kRange, 600'000);
    leader.RoundTrips();
    return leader.entries;
  };
  EXPECT_EQ(entries_of(400) - entries_of(300), 100U);
}

TEST(WriteScheduler, ALightLoadIsNotDeferred) {
  Leader leader;
  leader.Add({1}, 4, kCheap, 12'000);
  EXPECT_EQ(leader.RoundTrips(), 1);
}

TEST(WriteScheduler, WritesJustAboveTheFirstAllowanceMeetNoCliff) {
  for (const bool ordered : {false, true}) {
    Leader leader;
    leader.Add({.ordered = ordered}, 300, kCheap, 900);
    EXPECT_LE(leader.RoundTrips(), 3);
  }
}

TEST(WriteScheduler, TheWorkOfOneRoundTripIsBounded) {
  for (const std::uint64_t need : {150, 3'000, 12'000, 100'000}) {
    Leader leader;
    for (std::uint64_t i = 0; i < 50; ++i) {
      leader.Add({.connection = i, .user = "guest"}, 100, kCheap, need);
    }
    while (!leader.log.empty()) ASSERT_LE(leader.Commit().size() * need, 900'000U);
  }
}

TEST(WriteScheduler, EachWriteIsExecutedOnceAndInItsSendersOrder) {
  std::mt19937 random(1);
  Leader leader;
  std::vector<std::uint64_t> senders;
  std::map<std::uint64_t, Tickets> sent;
  std::map<std::uint64_t, Tickets> executed;
  while (senders.size() < 20'000 || !leader.log.empty()) {
    for (auto count = random() % 8; count > 0 && senders.size() < 20'000; --count) {
      const std::uint64_t id = random() % 6;
      sent[id].push_back(senders.size());
      senders.push_back(id);
      const std::uint64_t need = random() % 40 == 0 ? 30U << (random() % 15) : 30;
      leader.Add({id, 0, id != 0, id < 3 ? "shop" : ""}, 1, random() % 4 ? kCheap : kTouch, need);
    }
    for (const auto ticket : leader.Commit(random() % 12)) {
      executed[senders[ticket]].push_back(ticket);
    }
  }
  std::ranges::sort(executed[0]);
  EXPECT_EQ(executed, sent);
}

TEST(WriteScheduler, ADeferralDoesNotAffectTheOtherCallersOfAGateway) {
  Leader leader;
  leader.Add({1, 1, false, "shop"}, 10, kCheap, 500'000);
  leader.Add({1, 2, false, "shop"}, 1, kCheap);
  EXPECT_EQ(leader.Commit(), Tickets{10});
}

TEST(WriteScheduler, AFullShareLeavesRoomForRenewalsAndForOtherUsers) {
  Leader leader;
  for (std::uint64_t i = 1; i <= 200; ++i) {
    leader.Add({.connection = i, .user = "shop"}, 100, i % 2 == 0 ? kHeavy : kCheap);
  }
  leader.Add({.connection = 201, .user = "shop"}, 1'000, kTouch);
  EXPECT_TRUE(leader.LastIsInLog());
  leader.Add({.user = "guest"}, 1'000, kCheap);
  EXPECT_TRUE(leader.LastIsInLog());
}

TEST(WriteScheduler, AUserGetsOneTurnHoweverManyConnectionsItHas) {
  Leader leader;
  for (std::uint64_t i = 0; i < 60; ++i) leader.Add({.connection = i, .user = "guest"}, 1, kHeavy);
  for (std::uint64_t i = 0; i < 50; ++i) ASSERT_EQ(leader.Commit(), Tickets{i});
  leader.Add({.user = "shop"}, 1, kHeavy);
  EXPECT_EQ(leader.Commit(), Tickets{50});
  EXPECT_EQ(leader.Commit(), Tickets{60});
}

TEST(WriteScheduler, ABackloggedSenderIsNotStarvedByNewOnes) {
  Leader leader;
  leader.Add({1}, 3, kHeavy);
  for (std::uint64_t connection = 10; leader.Commit() != Tickets{2}; ++connection) {
    ASSERT_LT(connection, 20);
    leader.Add({connection}, 1, kHeavy);
  }
}

TEST(WriteScheduler, UncountedWorkNarrowsOnlyItsSendersWindow) {
  Leader leader;
  leader.Add({1}, 2, {.fixed = 8}, 50'000);
  leader.Commit(1);
  leader.Add({1}, 100, {.fixed = 8});
  EXPECT_LE(leader.log.size(), 3U);
  leader.Add({2}, 100, {.fixed = 8});
  EXPECT_TRUE(leader.LastIsInLog());
}

TEST(WriteScheduler, ARestingLaneAndAPausedSenderKeepTheirWrites) {
  WriteScheduler scheduler;
  const auto next = [&] { return scheduler.Next().value_or(WriteScheduler::Start()).ticket; };
  EXPECT_FALSE(scheduler.Add({.user = "shop"}, 1, kHeavy));
  scheduler.SetOpenLanes({.bulk = false});
  EXPECT_FALSE(scheduler.Next());
  scheduler.SetOpenLanes({});
  EXPECT_EQ(next(), 1U);
  scheduler.Pause(1);
  EXPECT_FALSE(scheduler.Add({.user = "shop"}, 2, kCheap));
  EXPECT_EQ(next(), 0U);
  scheduler.ResumeAll();
  EXPECT_EQ(next(), 1U);
  EXPECT_EQ(next(), 2U);
  EXPECT_EQ(*scheduler.UserOf(1), "shop");
  scheduler.FinishAll();
  EXPECT_FALSE(scheduler.Defer(2, true)) << "an earlier leader's write is not proposed again";
}

TEST(WriteScheduler, LargeAndBulkWritesAlternate) {
  Leader leader;
  leader.Add({1}, 2, kHeavy);
  leader.Add({2}, 1, kLarge);
  leader.Add({3}, 1, kCheap);
  EXPECT_EQ(leader.Commit(), (Tickets{0, 3}));
  leader.Add({2}, 1, kLarge);
  leader.scheduler.SetOpenLanes({.bulk = false});  // too late, because it has its turn
  EXPECT_EQ(leader.Commit(), Tickets{2});
  EXPECT_EQ(leader.Commit(), Tickets{1});
  EXPECT_EQ(leader.Commit(), Tickets{4});
}

TEST(WriteScheduler, OnlyUndeclaredWorkIsAnOverrun) {
  Leader leader;
  leader.Add({1}, 1, kLarge, 50'000);
  EXPECT_EQ(leader.scheduler.ExpenseOf(0), Expense::kOrdinary);
  leader.scheduler.SetOpenLanes({.overrun = false});
  EXPECT_EQ(leader.Commit(), Tickets());
  leader.Add({2}, 1, kLarge);
  EXPECT_EQ(leader.Commit(), Tickets{1}) << "a declared write does not rest";
  leader.scheduler.SetOpenLanes({});
  leader.StartQueued();
  EXPECT_EQ(leader.scheduler.ExpenseOf(0), Expense::kOverrun);
}

// Returns the share of the applier's time that an endless series of such writes gets.
double ShareOfApplier(Expense expense, raft::Duration each, raft::Duration expected = {}) {
  WritePacer pacer;
  raft::Duration busy{0};
  for (raft::Time now{0}; now < 100s;) {
    const WriteScheduler::OpenLanes open = pacer.Open(/*flushing=*/false, now);
    const bool runs = expense == Expense::kBulk ? open.bulk : open.overrun;
    if (runs) pacer.OnStarted(expected, now);
    now += runs ? each : 100us;
    if (!runs) continue;
    busy += each;
    pacer.OnApplied(expense, each - expected, now);
  }
  return busy / std::chrono::duration<double>(100s);
}

TEST(WritePacer, ExpensiveWritesLeaveMostOfTheTimeToOthers) {
  for (const raft::Duration each : {1ms, 30ms, 400ms}) {
    EXPECT_NEAR(ShareOfApplier(Expense::kOrdinary, each), 1, 0.01);
    EXPECT_NEAR(ShareOfApplier(Expense::kOverrun, each), 1.0 / 3, 0.01);
    EXPECT_NEAR(ShareOfApplier(Expense::kOverrun, each, each), 2.0 / 3, 0.01);
    EXPECT_NEAR(ShareOfApplier(Expense::kBulk, each), 1.0 / 3, 0.01);
  }
  EXPECT_NEAR(ShareOfApplier(Expense::kOverrun, 2ms, 1ms), 4.0 / 9, 0.01);
  for (const raft::Duration expected : {3ms, 30ms}) {
    EXPECT_LT(ShareOfApplier(Expense::kOverrun, 2ms, expected), 0.68);
  }
}

TEST(WritePacer, PacedAndUnpacedRangesShareTwoThirds) {
  WritePacer pacer;
  raft::Duration busy{0};
  for (raft::Time now{0}; now < 100s; now += 100us) {
    const WriteScheduler::OpenLanes open = pacer.Open(/*flushing=*/false, now);
    if (open.overrun) pacer.OnStarted(30ms, now);
    if (open.unpaced_ranges) pacer.OnApplied(Expense::kUnpacedRange, 2ms, now);
    busy += (open.overrun ? 30ms : 0ms) + (open.unpaced_ranges ? 2ms : 0ms);
  }
  EXPECT_NEAR(busy / std::chrono::duration<double>(100s), 2.0 / 3, 0.01);
}

TEST(WritePacer, TheSecondShareDoesNotLengthenABurstOfRanges) {
  WritePacer pacer;
  raft::Duration burst{0};
  for (; pacer.Open(/*flushing=*/false, 10s).overrun; burst += 2ms) pacer.OnStarted(2ms, 10s);
  EXPECT_EQ(burst, 8ms);  // a third of kMaxBurst, rounded up to whole ranges
}

TEST(WritePacer, ALongRangeLeavesRoomForUnpacedOnes) {
  WritePacer pacer;
  for (int i = 0; i < 3; ++i) pacer.OnStarted(1s, 10s);
  EXPECT_TRUE(pacer.Open(/*flushing=*/false, 10s).unpaced_ranges);
}

TEST(WritePacer, AnOverrunPaysInAdvanceAndSettlesTheDifference) {
  WritePacer pacer;
  pacer.OnStarted(100ms, 10s);
  EXPECT_FALSE(pacer.Open(/*flushing=*/false, 10s + 100ms).overrun);
  WritePacer slower = pacer;
  slower.OnApplied(Expense::kOverrun, 100ms, 10s + 200ms);
  EXPECT_FALSE(slower.Open(/*flushing=*/false, 10s + 400ms).overrun);
  EXPECT_TRUE(slower.Open(/*flushing=*/false, 10s + 500ms).overrun);
  pacer.OnApplied(Expense::kOverrun, -99ms, 10s + 1ms);
  EXPECT_TRUE(pacer.Open(/*flushing=*/false, 10s + 1ms).overrun);
}

TEST(WritePacer, OnlyABacklogOfLargeWritesNarrowsTheirWindow) {
  WritePacer pacer;
  const auto window_at = [&](raft::Time now) {
    Leader leader;
    leader.scheduler.SetOpenLanes(pacer.Open(/*flushing=*/false, now));
    leader.Add({1}, 100, kLarge);
    return leader.log.size();
  };
  const std::size_t full = window_at(0s);
  pacer.OnProgress(5, 0, /*has_large_writes=*/false, 0s);
  pacer.OnProgress(5, 5, /*has_large_writes=*/true, 1s);
  pacer.OnProgress(9, 5, /*has_large_writes=*/true, 2s);
  EXPECT_EQ(window_at(2s), full) << "a slow commit is no backlog";
  const raft::Time late = 2s + 2 * WritePacer::kTargetBacklog;
  pacer.OnProgress(20, 9, /*has_large_writes=*/true, late);
  EXPECT_EQ(window_at(late), 0U);
  EXPECT_EQ(window_at(late + WritePacer::kTargetBacklog), full / 2);
  pacer.OnProgress(20, 20, /*has_large_writes=*/false, 1h);
  EXPECT_GT(window_at(1h + WritePacer::kMaxRest), 0U);
  EXPECT_EQ(window_at(1h + 3s), full);
}

TEST(WritePacer, LargeWritesWaitOnlyForTheFlushOfAVeryLargeOne) {
  WritePacer pacer;
  pacer.OnApplied(Expense::kBulk, 1ms, 10s, 64 << 20);
  EXPECT_FALSE(pacer.Open(/*flushing=*/true, 11s).large);
  EXPECT_TRUE(WritePacer(pacer).Open(/*flushing=*/true, 10s + WritePacer::kMaxFlushWait).large);
  EXPECT_TRUE(pacer.Open(/*flushing=*/false, 11s).large);
  EXPECT_FALSE(pacer.Open(/*flushing=*/false, 11s).bulk);
  EXPECT_TRUE(pacer.Open(/*flushing=*/true, 12s).large);
}

TEST(WritePacer, OverrunsDoNotFollowABulkWriteAtOnceAndPrecedeTheNextOne) {
  WritePacer pacer;
  pacer.OnApplied(Expense::kBulk, 300ms, 10s);
  EXPECT_FALSE(pacer.Open(/*flushing=*/false, 10s + 299ms).overrun);
  EXPECT_TRUE(pacer.Open(/*flushing=*/false, 10s + 300ms).overrun);
  EXPECT_FALSE(pacer.Open(/*flushing=*/false, 10s + 300ms).bulk);
}

TEST(WritePacer, AShortBurstNeedsNoRestAndEveryWaitEnds) {
  WritePacer pacer;
  raft::Time now = 10s;
  for (int i = 0; i < 15; ++i) pacer.OnApplied(Expense::kOverrun, 400us, now);
  EXPECT_TRUE(pacer.Open(/*flushing=*/false, now).overrun);
  for (const Expense expense : {Expense::kOverrun, Expense::kBulk})
    pacer.OnApplied(expense, 1h, now);
  now += WritePacer::kMaxRest;
  EXPECT_TRUE(pacer.Open(/*flushing=*/true, now).overrun);
  EXPECT_FALSE(pacer.Open(/*flushing=*/true, now).bulk);
  EXPECT_TRUE(pacer.Open(/*flushing=*/true, now + WritePacer::kMaxFlushWait).bulk);
}

TEST(WriteUsage, VisitsCountAtTheirPrice) {
  storage::Applied applied;
  applied.work.Read(3'001, 641'280);
  applied.visited_rows = 3'000;
  applied.unused_bytes = 640'000;
  EXPECT_EQ(UsedBy(applied).read, 12'034U);
}

TEST(TouchedBytes, DelayAUserByAtMostOneSecondButNotItsKeepAlives) {
  constexpr raft::Time kNow = std::chrono::hours(1);
  wire::User user;
  user.set_name("shop");
  user.set_bytes_per_second(1000);
  Quotas quotas;
  quotas.Charge(user, 1 << 30, kNow);
  EXPECT_FALSE(quotas.AdmitRequest(user, 1, kNow + std::chrono::milliseconds(900)));
  EXPECT_TRUE(quotas.AdmitRequest(user, 0, kNow + std::chrono::milliseconds(900)));
  EXPECT_TRUE(quotas.AdmitRequest(user, 1, kNow + std::chrono::milliseconds(1100)));
}

}  // namespace
}  // namespace quorate::server::write_scheduler_test
