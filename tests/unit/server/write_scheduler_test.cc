// Expensive writes of one client must not delay the writes of others.
#include "src/server/rpc/write_scheduler.h"

#include <gtest/gtest.h>

#include <chrono>
#include <vector>

#include "client/proto/wire.pb.h"
#include "src/server/auth/quotas.h"
#include "src/server/rpc/session_tracker.h"

namespace quorate::server::write_scheduler_test {
namespace {

using Tickets = std::vector<WriteScheduler::Ticket>;

using Sender = WriteScheduler::Sender;
using enum WriteClass;
using std::chrono::milliseconds;

constexpr std::uint64_t kHeavy = 1'000'000;
constexpr std::uint64_t kRewrite = 8'000;
constexpr raft::Time kStart = std::chrono::hours(1);

Tickets StartAll(WriteScheduler& scheduler) {
  Tickets started;
  while (const auto ticket = scheduler.Next()) started.push_back(*ticket);
  return started;
}

// Adds writes of one sender until one is queued. Returns how many have started.
std::uint64_t Fill(WriteScheduler& scheduler, const Sender& sender, std::uint64_t first_ticket) {
  std::uint64_t started = 0;
  while (scheduler.Add(sender, first_ticket + started, kRewrite, kSmall)) ++started;
  return started;
}

WriteClass ClassOf(const wire::Command& command, const SessionFacts& session = {}) {
  return WriteScheduler::ClassOf(CostOf(WorstCaseWork(command, {{}, session})), false);
}

TEST(WriteCost, EveryWriteOfOneKeyIsSmall) {
  const storage::HistoryStatus history{.enabled = true};
  wire::Command command;
  command.mutable_session()->set_guard_key("lock");
  command.mutable_put()->set_return_previous(true);
  EXPECT_LE(CostOf(WorstCaseWork(command, {history})), WriteScheduler::kMaxSmallCost);
  command.mutable_append();
  EXPECT_LE(CostOf(WorstCaseWork(command, {history})), WriteScheduler::kMaxSmallCost);
  command.mutable_revoke_lease();
  EXPECT_EQ(ClassOf(command), kLarge);
}

TEST(SessionTracker, OnlyRisingSeqsAreCertainlyNew) {
  SessionTracker tracker;
  const auto admit = [&](std::uint64_t id, std::uint64_t seq, std::uint64_t acked_below = 0) {
    wire::Command command;
    command.mutable_session()->set_id(id);
    command.mutable_session()->set_seq(seq);
    command.mutable_session()->set_acked_below(acked_below);
    return tracker.OnAdmitted(command, 1);
  };
  EXPECT_FALSE(admit(7, 2).may_be_retry);
  EXPECT_TRUE(admit(7, 2).may_be_retry);
  EXPECT_TRUE(admit(7, 1).may_be_retry);
  EXPECT_FALSE(admit(7, 3).may_be_retry);
  EXPECT_FALSE(admit(8, 1).may_be_retry);
  EXPECT_EQ(admit(7, 4, 3).acknowledged, 3);
  EXPECT_EQ(admit(7, 5, 4).acknowledged, 1);
  tracker.OnFinished(1, nullptr);
  EXPECT_EQ(admit(7, 6, 4).acknowledged, 4);
}

TEST(SessionTracker, ACloseIsSmallOnlyIfThisLeaderSawAllWritesOfTheSession) {
  SessionTracker tracker;
  wire::Command opening;
  opening.mutable_opening()->set_token("token");
  opening.mutable_transaction()->add_then()->mutable_put()->set_attach(true);
  tracker.OnAdmitted(opening, 1);
  storage::Applied applied;
  applied.index = 7;
  tracker.OnFinished(1, &applied);
  wire::Command close;
  close.mutable_close_session()->set_id(7);
  close.mutable_close_session()->set_token("another");
  EXPECT_EQ(ClassOf(close, tracker.OnAdmitted(close, 2)), kLarge);
  close.mutable_close_session()->set_token("token");
  EXPECT_EQ(ClassOf(close, tracker.OnAdmitted(close, 3)), kSmall);
  tracker.Clear();
  EXPECT_EQ(ClassOf(close, tracker.OnAdmitted(close, 4)), kLarge);
}

TEST(WriteScheduler, PipelinesSmallTransactions) {
  WriteScheduler scheduler;
  for (std::uint64_t ticket = 1; ticket <= 1000; ++ticket) {
    ASSERT_TRUE(scheduler.Add({1}, ticket, 1'600, kSmall));
  }
}

TEST(WriteScheduler, RunsHeavyWritesOneByOneAndKeepsTheOrderOfASender) {
  WriteScheduler scheduler;
  const Sender shop{.user = "shop"};
  EXPECT_TRUE(scheduler.Add(shop, 1, kHeavy, kLarge));
  EXPECT_FALSE(scheduler.Add(shop, 2, kHeavy, kLarge));
  EXPECT_FALSE(scheduler.Add(shop, 3, 10, kRenewal));
  EXPECT_FALSE(scheduler.Add(shop, 4, kHeavy, kLarge));
  EXPECT_EQ(StartAll(scheduler), Tickets{});
  EXPECT_EQ(scheduler.Finish(1), "shop");
  EXPECT_EQ(StartAll(scheduler), (Tickets{2, 3}));
  scheduler.FinishAll();
  EXPECT_EQ(StartAll(scheduler), Tickets{4});
  EXPECT_EQ(scheduler.queued(), 0);
  EXPECT_FALSE(scheduler.Finish(2));
}

TEST(WriteScheduler, ATouchDoesNotWaitForOtherConnectionsOfItsUser) {
  WriteScheduler scheduler;
  for (std::uint64_t i = 1; i <= 200; ++i) {
    const Sender sender{.connection = i, .user = "shop"};
    scheduler.Add(sender, i, i % 2 == 0 ? kHeavy : WriteScheduler::kMaxSmallCost,
                  i % 2 == 0 ? kLarge : kSmall);
  }
  EXPECT_TRUE(scheduler.Add({.connection = 201, .user = "shop"}, 201, kRewrite, kRenewal));
}

TEST(WriteScheduler, AUserGetsOneTurnHoweverManyConnectionsItHas) {
  WriteScheduler scheduler;
  for (std::uint64_t i = 1; i <= 60; ++i) {
    EXPECT_EQ(scheduler.Add({.connection = i, .user = "guest"}, i, kHeavy, kLarge), i == 1);
  }
  for (std::uint64_t i = 1; i < 50; ++i) {
    scheduler.Finish(i);
    ASSERT_EQ(StartAll(scheduler), Tickets{i + 1});
  }
  EXPECT_FALSE(scheduler.Add({.user = "shop"}, 100, kHeavy, kLarge));
  scheduler.Finish(50);
  EXPECT_EQ(StartAll(scheduler), Tickets{100});
}

TEST(WriteScheduler, TheCallersOfAGatewayTakeTurns) {
  WriteScheduler scheduler;
  for (std::uint64_t ticket = 1; ticket <= 1000; ++ticket) {
    scheduler.Add({.connection = 1, .caller = 1}, ticket, kRewrite, kSmall);
  }
  EXPECT_GT(scheduler.queued(), 0);
  EXPECT_TRUE(scheduler.Add({.connection = 1, .caller = 2}, 1001, kRewrite, kSmall));
}

TEST(WriteScheduler, ABackloggedSenderIsNotStarvedByNewOnes) {
  WriteScheduler scheduler;
  for (std::uint64_t ticket = 1; ticket <= 3; ++ticket) scheduler.Add({1}, ticket, kHeavy, kLarge);
  std::uint64_t running = 1;
  for (std::uint64_t ticket = 10; running != 3; ++ticket) {
    ASSERT_LT(ticket, 20);
    scheduler.Add({ticket}, ticket, kHeavy, kLarge);
    scheduler.Finish(running);
    running = StartAll(scheduler).at(0);
  }
}

TEST(WriteScheduler, ChargesTheFullCostAfterLargeWork) {
  WriteScheduler scheduler;
  scheduler.SetTime(kStart);
  scheduler.Finish(0, WriteScheduler::kCautionCost);
  EXPECT_EQ(Fill(scheduler, {1}, 1), WriteScheduler::kLimits[1] / kRewrite);
  scheduler.SetTime(kStart + WriteScheduler::kCautionTime);
  scheduler.FinishAll();
  EXPECT_EQ(StartAll(scheduler).size(), 1);
  EXPECT_GT(Fill(scheduler, {1}, 1000), 200);
}

TEST(WriteScheduler, ABatchOfSmallValuesKeepsTheDiscount) {
  const auto admitted_after = [](std::uint64_t worst_case) {
    WriteScheduler scheduler;
    scheduler.SetTime(kStart);
    EXPECT_TRUE(scheduler.Add({2}, 0, worst_case, WriteScheduler::ClassOf(worst_case, false)));
    scheduler.Finish(0, 2 * WriteScheduler::kCautionCost);
    return Fill(scheduler, {1}, 1);
  };
  EXPECT_GT(admitted_after(kHeavy), 200);
  EXPECT_EQ(admitted_after(kRewrite), WriteScheduler::kLimits[1] / kRewrite);
}

TEST(WriteScheduler, ASenderRestsAfterAVeryLargeWrite) {
  WriteScheduler scheduler;
  scheduler.SetTime(kStart);
  EXPECT_TRUE(scheduler.Add({1}, 1, kHeavy, kLarge));
  EXPECT_FALSE(scheduler.Add({1}, 2, kHeavy, kLarge));
  scheduler.SetTime(kStart + milliseconds(300));
  scheduler.Finish(1, WriteScheduler::kRestCost);
  EXPECT_EQ(StartAll(scheduler), Tickets{});
  EXPECT_TRUE(scheduler.Add({2}, 3, kHeavy, kLarge));
  scheduler.Finish(3);
  scheduler.SetTime(kStart + milliseconds(599));
  EXPECT_EQ(StartAll(scheduler), Tickets{});
  scheduler.SetTime(kStart + milliseconds(600));
  EXPECT_EQ(StartAll(scheduler), Tickets{2});
}

TEST(WriteScheduler, AllConnectionsOfAUserRestUntilItsVeryLargeWriteIsFlushed) {
  WriteScheduler scheduler;
  scheduler.SetTime(kStart);
  EXPECT_TRUE(scheduler.Add({.connection = 1, .user = "guest"}, 1, kHeavy, kLarge));
  EXPECT_FALSE(scheduler.Add({.connection = 2, .user = "guest"}, 2, kHeavy, kLarge));
  scheduler.Finish(1, WriteScheduler::kRestCost);
  scheduler.SetTime(kStart + WriteScheduler::kMaxRest, /*flushing=*/true);
  EXPECT_EQ(StartAll(scheduler), Tickets{});
  EXPECT_TRUE(scheduler.Add({.connection = 1, .user = "guest"}, 3, kRewrite, kSmall));
  scheduler.SetTime(kStart + WriteScheduler::kMaxFlushWait, /*flushing=*/true);
  EXPECT_EQ(StartAll(scheduler), Tickets{2});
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

TEST(SessionTracker, AnotherUserCannotChangeWhatIsKnownOfASession) {
  SessionTracker tracker;
  wire::Command command;
  command.mutable_session()->set_id(7);
  command.mutable_session()->set_seq(1);
  tracker.OnAdmitted(command, 1, "shop");
  command.mutable_session()->set_seq(1'000);
  for (std::uint64_t id = 7; id < 3 * wire::kMaxSessions; ++id) {
    command.mutable_session()->set_id(id);
    tracker.OnAdmitted(command, 2, "guest");
    if (id != 7) continue;
    command.mutable_session()->set_seq(2);
    EXPECT_FALSE(tracker.OnAdmitted(command, 3, "shop").may_be_retry);
  }
  command.mutable_session()->set_id(7);
  EXPECT_TRUE(tracker.OnAdmitted(command, 4, "shop").may_be_retry);
}

TEST(WriteScheduler, TrustedKeepAlivesAreRenewalsUntilOneWasLarge) {
  WriteScheduler scheduler;
  scheduler.SetTime(kStart);
  const Sender guest{.user = "guest", .trusted = true};
  ASSERT_TRUE(scheduler.Add({1}, 1'000, kHeavy, kLarge));
  for (std::uint64_t ticket = 1; ticket <= 100; ++ticket) {
    EXPECT_EQ(scheduler.Add(guest, ticket, 50, kRenewal), ticket <= 4);
  }
  EXPECT_EQ(StartAll(scheduler), Tickets{});
  scheduler.Finish(1, 50);
  EXPECT_EQ(StartAll(scheduler), Tickets{5});
  for (std::uint64_t ticket = 2; ticket <= 5; ++ticket) scheduler.Finish(ticket, 100'000);
  EXPECT_EQ(StartAll(scheduler), Tickets{});
  EXPECT_TRUE(scheduler.Add({.user = "shop", .trusted = true}, 200, 50, kRenewal));
  scheduler.Finish(1'000);
  EXPECT_EQ(StartAll(scheduler), Tickets{6});
}

TEST(WriteScheduler, TheEndOfARestIsADeadline) {
  WriteScheduler scheduler;
  scheduler.SetTime(kStart);
  ASSERT_TRUE(scheduler.Add({1}, 1, kHeavy, kLarge));
  scheduler.SetTime(kStart + milliseconds(10));
  scheduler.Finish(1, kHeavy);
  EXPECT_EQ(scheduler.NextDeadline(), kStart + milliseconds(20));
  scheduler.SetTime(scheduler.NextDeadline());
  EXPECT_EQ(scheduler.NextDeadline(), raft::Time::max());
}

}  // namespace
}  // namespace quorate::server::write_scheduler_test
