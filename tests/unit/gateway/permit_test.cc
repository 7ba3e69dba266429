// The wait for memory, and the reservation of a gateway's request.
#include "src/gateway/sharing/permit.h"

#include <gtest/gtest.h>

#include <boost/asio/executor_work_guard.hpp>
#include <chrono>
#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "src/memory/acquire.h"
#include "src/memory/precedence.h"

namespace quorate::gateway::permit_test {

using memory::Charge;
constexpr std::size_t kMiB = 1 << 20;
constexpr auto kNever = Permit::Clock::time_point::max();

struct TestPermit final : Permit {
  using Permit::Permit;

  Clock::time_point WaitDeadline() const override { return deadline; }
  void Reject(Rejection reason) override { rejection = reason; }
  bool EndIfAbandoned() override { return abandoned; }

  Clock::time_point deadline = kNever;
  bool abandoned = false;
  std::optional<Rejection> rejection;
};

class MemoryWaits : public ::testing::Test {
 protected:
  HttpRequest Connect(const std::string& user = "") const {
    HttpRequest request;
    request.account = std::make_shared<memory::Account>(pool_, memory::Port::kHttp);
    request.usage = std::make_shared<ConnectionUsage>();
    request.ChargeTo(user);
    return request;
  }
  Charge FillPool() const { return Charge(Connect().account, 64 * kMiB); }

  // `name` appears in `ended_` when the memory is granted, or "-" when the wait fails.
  memory::Ticket Acquire(char name, memory::Need need) {
    return memory::Acquire(loop_, std::move(need), [this, name](std::optional<Charge> charge) {
      ended_ += charge ? name : '-';
      if (charge) granted_.push_back(*std::move(charge));
    });
  }
  Permit::Next Record(char name) {
    return [this, name] { ended_ += name; };
  }
  // "r" appears in `ended_` if the request runs after a wait.
  bool Admit(Permit& permit, const CallPlan& plan) {
    return permit.Admit(lanes_, plan, [this] {
      ++waits_;
      return Record('r');
    });
  }
  const std::string& RunUntilEnded(std::size_t waits) {
    const auto work = boost::asio::make_work_guard(loop_);
    loop_.restart();
    while (ended_.size() < waits) loop_.run_one();
    return ended_;
  }
  // Runs until the queue has tested every waiter.
  void RunPass() {
    bool passed = false;
    memory::Acquire(loop_, {Connect().account, 0, kNever},
                    [&passed](auto /*charge*/) { passed = true; });
    loop_.restart();
    while (!passed) loop_.run_one();
    loop_.poll();
  }

  const std::shared_ptr<memory::Pool> pool_ = std::make_shared<memory::Pool>(64 * kMiB);
  boost::asio::io_context loop_;
  const Lanes lanes_{loop_, nullptr};
  const CallPlan read_{Lane::kLocal, {.returns_values = true}};
  std::string ended_;
  int waits_ = 0;
  std::deque<Charge> granted_;
};

TEST_F(MemoryWaits, AReleaseOnAnotherThreadWakesTheWaiters) {
  for (std::size_t round = 1; round <= 200; ++round) {
    Charge full = FillPool();
    Acquire('a', {Connect().account, kMiB, kNever});
    if (round % 2 == 0) RunPass();  // otherwise the release races with the first pass
    std::thread releaser([&full] { full = {}; });
    EXPECT_EQ(RunUntilEnded(round).back(), 'a');
    releaser.join();
    granted_.clear();
  }
  EXPECT_EQ(pool_->used(), 0U);
}

TEST_F(MemoryWaits, UsersTakeTurnsAndSoDoTheirConnections) {
  const HttpRequest first = Connect("many");
  const HttpRequest second = Connect("many");
  for (const char name : {'a', 'b', 'c'}) Acquire(name, {first.account, kMiB, kNever});
  Acquire('s', {second.account, kMiB, kNever});
  Acquire('o', {Connect("other").account, kMiB, kNever});
  EXPECT_EQ(RunUntilEnded(5), "aosbc");
}

TEST_F(MemoryWaits, AHolderAboveItsThresholdBlocksNobody) {
  const HttpRequest hog = Connect("hog");
  const Charge held(hog.account, 42 * kMiB);
  Acquire('h', {hog.account, kMiB, kNever});
  Acquire('o', {Connect("other").account, 4 * kMiB, kNever});
  RunPass();
  EXPECT_EQ(ended_, "o");
}

TEST_F(MemoryWaits, ALargeWaiterHasPrecedenceWhileThePoolDrains) {
  Charge unsent(Connect().account, 30 * kMiB);
  const HttpRequest smaller = Connect();
  const Charge held(smaller.account, 6 * kMiB);  // it is not a modest holder
  const auto smaller_fits = [&smaller] { return Charge(smaller.account).TryReserve(kMiB); };
  memory::Precedence precedence(pool_, memory::Port::kEtcd);
  auto due = precedence.Update(16 * kMiB, {});
  EXPECT_FALSE(smaller_fits());
  EXPECT_TRUE(Charge(Connect("modest").account).TryReserve(kMiB));
  unsent.Resize(29 * kMiB);
  due = precedence.Update(16 * kMiB, due);
  EXPECT_FALSE(smaller_fits());
  EXPECT_EQ(precedence.Update(16 * kMiB, due), kNever);
  EXPECT_TRUE(smaller_fits());
}

TEST_F(MemoryWaits, AWaitEndsAtItsDeadlineOrWhenItIsCancelled) {
  Charge full = FillPool();
  const HttpRequest request = Connect();
  Acquire('a', {request.account, kMiB, Permit::Clock::now()});
  Acquire('b', {request.account, kMiB, kNever}).Cancel();
  Acquire('c', {request.account, kMiB, kNever});
  EXPECT_EQ(RunUntilEnded(1), "-");
  full = {};
  EXPECT_EQ(RunUntilEnded(2), "-c");
  EXPECT_FALSE(request.account->has_waiters());
}

TEST_F(MemoryWaits, WaitersCannotKeepTheWholePool) {
  const Charge full = FillPool();
  for (int i = 0; i < 20; ++i) Acquire('a', {Connect().account, kMiB, kNever, kMiB});
  Acquire('u', {Connect("modest").account, kMiB, kNever, kMiB});
  RunPass();
  EXPECT_EQ(ended_, "---");
}

TEST_F(MemoryWaits, AReservationTravelsWithoutBeingReleased) {
  const HttpRequest request = Connect();
  request.usage->RecordReply(kMiB, /*of_write=*/false);
  TestPermit permit(loop_, request);
  ASSERT_TRUE(Admit(permit, read_));
  const Charge full = FillPool();
  EXPECT_TRUE(permit.TryReserve(kMiB));
  EXPECT_FALSE(permit.TryReserve(2 * kMiB));
  Charge output(request.account);
  output.Merge(permit.TakeReservation());
  EXPECT_EQ(output.bytes(), kMiB);
  EXPECT_EQ(request.account->held(), kMiB);
}

TEST_F(MemoryWaits, AConnectionWaitsUntilItHasReadItsReplies) {
  const HttpRequest request = Connect();
  Charge unsent(request.account, request.usage->unsent_bytes = 40 * kMiB);
  TestPermit permit(loop_, request);
  ASSERT_FALSE(Admit(permit, read_));
  RunPass();
  EXPECT_EQ(ended_, "");
  unsent = {};
  EXPECT_EQ(RunUntilEnded(1), "r");
  EXPECT_GT(request.waits.memory.count(), 0);
}

TEST_F(MemoryWaits, RepeatedReadsLeaveTheirLaneToSmallOnes) {
  Charge full = FillPool();
  const HttpRequest request = Connect();
  std::deque<TestPermit> permits;
  for (const char name : std::string("0123456789")) {
    Permit& permit = permits.emplace_back(loop_, request);
    ASSERT_TRUE(Admit(permit, read_));
    permit.Repeat(kMiB, [&permit, record = Record(name)] {
      permit.LeaveLane();
      record();
    });
  }
  full = {};
  EXPECT_EQ(RunUntilEnded(10), "0123456789");
}

TEST_F(MemoryWaits, AWaitingWriteKeepsOneCopyAndACancelledOneNone) {
  const HttpRequest request = Connect();
  const CallPlan write{.lane = Lane::kBulk,
                       .demand = {.weight = kMiB, .returns_values = true, .writes = true},
                       .memory_bytes = 3 * kMiB};
  TestPermit permit(loop_, request);
  ASSERT_TRUE(Admit(permit, write));
  const Charge full = FillPool();
  permit.Repeat(8 * kMiB, Record('w'));
  EXPECT_EQ(request.account->held(), kMiB);
  permit.Cancel();
  EXPECT_EQ(request.account->held(), 0U);
  EXPECT_FALSE(request.account->has_waiters());
}

TEST_F(MemoryWaits, ARequestThatRunsOrFailsAtOncePreparesNoWait) {
  const HttpRequest request = Connect();
  TestPermit small(loop_, request);
  EXPECT_TRUE(Admit(small, read_));
  const Charge full = FillPool();
  TestPermit large(loop_, request);
  EXPECT_FALSE(Admit(large, {.lane = Lane::kBulk, .memory_bytes = 3 * kMiB}));
  EXPECT_EQ(large.rejection, Permit::Rejection::kNoRequestMemory);
  EXPECT_EQ(waits_, 0);
}

TEST_F(MemoryWaits, AWaitThatExpiresIsRejectedWithItsCause) {
  const HttpRequest request = Connect();
  const CallPlan heavy{Lane::kBulk, {.weight = 32 * kMiB}};
  TestPermit first(loop_, request);
  TestPermit second(loop_, request);
  first.deadline = second.deadline = Permit::Clock::now() - std::chrono::seconds(1);
  ASSERT_TRUE(Admit(first, heavy));
  ASSERT_FALSE(Admit(second, heavy));
  const Charge full = FillPool();
  first.Repeat(kMiB, Record('f'));
  const auto work = boost::asio::make_work_guard(loop_);
  while (!first.rejection || !second.rejection) loop_.run_one();
  EXPECT_EQ(first.rejection, Permit::Rejection::kNoReplyMemory);
  EXPECT_EQ(second.rejection, Permit::Rejection::kNoTurn);
  EXPECT_EQ(ended_, "");
}

TEST_F(MemoryWaits, AnAbandonedRequestIsNotRepeated) {
  const HttpRequest request = Connect();
  TestPermit before(loop_, request);
  TestPermit during(loop_, request);
  ASSERT_TRUE(Admit(before, read_) && Admit(during, read_));
  const std::size_t for_expected_replies = request.account->held();
  before.abandoned = true;
  before.Repeat(kMiB, Record('b'));
  EXPECT_EQ(request.account->held(), for_expected_replies);
  during.Repeat(kMiB, Record('d'));
  during.abandoned = true;
  RunPass();
  EXPECT_EQ(ended_, "");
}

}  // namespace quorate::gateway::permit_test
