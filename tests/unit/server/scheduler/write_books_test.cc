// Under test, the write scheduler asserts that its totals match its writes.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

#include "base/situation.h"
#include "src/server/scheduler/write_scheduler.h"
#include "tests/unit/server/scheduler/model_leader.h"

namespace quorate::server::write_books_test {

void SweepWithAssertions(WriteScheduler& scheduler, raft::Time now = {}) {
  count_situation = [](const char* /*name*/) {};
  scheduler.Sweep(now);
  count_situation = nullptr;
}

// The scheduler charges both writes, but remembers only one.
void ReuseATicket(const WriteDemand& demand) {
  WriteScheduler scheduler;
  scheduler.Add({}, 1, demand);
  scheduler.Add({}, 1, demand);
  SweepWithAssertions(scheduler);
}

TEST(WriteBooks, BalanceWhileWritesAreQueuedDeferredAndPaused) {
  ModelLeader leader;
  for (const std::uint64_t need : {30, 3'000, 12'000, 500'000}) {
    leader.Add({.connection = need, .user = "guest"}, 20, {.fixed = 8, .allowance = 160}, need);
    leader.Add({.ordered = false}, 20, {.fixed = 10'000, .allowance = 160}, need);
  }
  raft::Time now{0};
  leader.scheduler.WithdrawBonus(leader.log.front());
  leader.scheduler.Pause(leader.log.back().ticket);
  leader.log.pop_back();
  SweepWithAssertions(leader.scheduler, now);
  leader.scheduler.ResumeAll();
  while (!leader.log.empty()) {
    leader.Commit(3);
    SweepWithAssertions(leader.scheduler, now += std::chrono::seconds(1));
  }
  EXPECT_EQ(leader.scheduler.queued(), 0U);
}

TEST(WriteBooks, EachImbalanceAborts) {
  EXPECT_DEATH(ReuseATicket({.allowance = 160}), "each bonus");
  EXPECT_DEATH(ReuseATicket({.fixed = 8, .allowance = 0}), "each lane");
  EXPECT_DEATH(ReuseATicket({.fixed = 0, .allowance = 0}), "the queues count");
}

}  // namespace quorate::server::write_books_test
