// Which lease renewals the leader holds, and for how long.
#include "src/server/writes/renewal_batcher.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "src/gateway/message/renewal_pattern.h"

namespace quorate::server::renewal_batcher_test {

using namespace std::chrono_literals;

constexpr RenewalPattern::Clock::time_point kOpened(100s);

TEST(RenewalPatternTest, OneLeaseOnAScheduleMayWait) {
  RenewalPattern pattern;
  for (int turn = 1; turn <= 3; ++turn)
    EXPECT_TRUE(pattern.Observe(7, kOpened, kOpened + turn * 3s));
}

TEST(RenewalPatternTest, ANewStreamDoesNotWaitEvenOverASlowLink) {
  for (const auto age : {0ms, 30ms, 900ms}) {
    EXPECT_FALSE(RenewalPattern().Observe(7, kOpened, kOpened + age));
  }
}

TEST(RenewalPatternTest, LeasesInTurnDoNotWaitAtAnyPace) {
  for (const auto pace : {1ms, 300ms, 5000ms}) {
    RenewalPattern pattern;
    pattern.Observe(1, kOpened, kOpened);
    for (int turn = 1; turn < 10; ++turn) {
      EXPECT_FALSE(pattern.Observe(1 + static_cast<std::uint64_t>(turn % 2), kOpened,
                                   kOpened + turn * pace));
    }
  }
}

TEST(RenewalPatternTest, OneLeaseInALoopDoesNotWait) {
  RenewalPattern pattern;
  for (int turn = 0; turn < 100; ++turn)
    EXPECT_FALSE(pattern.Observe(7, kOpened, kOpened + turn * 60ms));
}

TEST(RenewalPatternTest, AClientThatReplacesItsLeaseWaitsAgainLater) {
  RenewalPattern pattern;
  pattern.Observe(7, kOpened, kOpened + 3s);
  EXPECT_FALSE(pattern.Observe(8, kOpened, kOpened + 6s));
  EXPECT_TRUE(pattern.Observe(8, kOpened, kOpened + 9s));
}

TEST(RenewalPatternTest, ACallerThatOpensAStreamForEachRenewalDoesNotWait) {
  RenewalPattern pattern;
  for (int turn = 1; turn <= 3; ++turn) {
    const auto now = kOpened + turn * 3s;
    EXPECT_FALSE(pattern.Observe(7, now, now));
  }
}

TEST(RenewalPatternTest, AGatewayReportsOnlyScheduledRenewals) {
  constexpr std::uint64_t kCaller = 0x1000;
  EXPECT_TRUE(RenewalPattern::IsReportedAsScheduled(RenewalPattern::ReportAsScheduled(kCaller)));
  EXPECT_FALSE(RenewalPattern::IsReportedAsScheduled(kCaller));
}

// Holds and releases renewals as the Replica does.
class RenewalBatcherTest : public testing::Test {
 protected:
  // Returns the longest time for which the renewal may wait.
  raft::Duration Arrive(raft::Duration after, RenewalBatcher::Arrival arrival = kRelaxed) {
    now_ += after;
    if (now_ >= release_at_) Append();
    arrival.at = now_;
    const std::optional<raft::Time> until = batcher_.HoldUntil(arrival, held_);
    if (!until) {
      Append();
      return 0s;
    }
    ++held_;
    release_at_ = std::min(release_at_, *until);
    return *until - now_;
  }
  void Append() {
    ++appends_;
    held_ = 0;
    release_at_ = raft::Time::max();
  }
  std::size_t AppendsFor(int renewals, raft::Duration spacing) {
    appends_ = 0;
    for (int i = 0; i < renewals; ++i) Arrive(spacing);
    return appends_;
  }
  // Returns the total wait of a caller that sends each renewal 1 ms after the previous reply.
  raft::Duration WaitInTurn(int renewals) {
    raft::Duration total = 0s;
    raft::Duration wait = 0s;
    for (int i = 0; i < renewals; ++i) total += wait = Arrive(wait + 1ms);
    return total;
  }
  std::size_t held() const { return held_; }

  static constexpr RenewalBatcher::Arrival kRelaxed{.timeout = 10s, .ttl = 60s, .left = 40s};

 private:
  RenewalBatcher batcher_;
  raft::Time now_ = 100s;
  raft::Time release_at_ = raft::Time::max();
  std::size_t held_ = 0;
  std::size_t appends_ = 0;
};

TEST_F(RenewalBatcherTest, AFleetSharesAppends) {
  EXPECT_LE(AppendsFor(1000, 5ms), 101U);
}

TEST_F(RenewalBatcherTest, RareRenewalsDoNotWait) {
  for (int i = 0; i < 10; ++i) EXPECT_EQ(Arrive(60ms), 0s);
}

TEST_F(RenewalBatcherTest, TheWaitIsAHundredthOfTheTtlAndOfTheTimeoutAtMost) {
  Arrive(1ms);
  EXPECT_EQ(Arrive(1ms), 50ms);
  EXPECT_EQ(Arrive(1ms, {.timeout = 10s, .ttl = 1s, .left = 900ms}), 10ms);
  EXPECT_EQ(Arrive(1ms, {.timeout = 100ms, .ttl = 60s, .left = 40s}), 1ms);
}

TEST_F(RenewalBatcherTest, ALeaseInTheSecondHalfOfItsTtlDoesNotWait) {
  for (const auto left : {1ms, 30'000ms}) {
    AppendsFor(10, 1ms);
    ASSERT_GT(held(), 0U);
    EXPECT_EQ(Arrive(1ms, {.timeout = 10s, .ttl = 60s, .left = left}), 0s);
  }
}

TEST_F(RenewalBatcherTest, AFullBatchDoesNotWait) {
  Arrive(1ms);
  EXPECT_EQ(AppendsFor(10 * RenewalBatcher::kMaxBatch, 1us), 10U);
}

TEST_F(RenewalBatcherTest, ACallerWithAConnectionForEachLeaseLosesAboutOnePercent) {
  EXPECT_LE(WaitInTurn(100'000), 1s + 4 * RenewalBatcher::kMaxWait);
}

TEST_F(RenewalBatcherTest, BatchingResumesAfterSuchACaller) {
  WaitInTurn(1000);
  AppendsFor(1000, 5ms);
  EXPECT_LE(AppendsFor(1000, 5ms), 101U);
}

TEST_F(RenewalBatcherTest, PausesOfAFleetDoNotEndTheBatching) {
  for (int round = 0; round < 10; ++round) {
    Arrive(1s);
    Arrive(1ms);  // this wait is wasted
    Arrive(100ms);
    EXPECT_LE(AppendsFor(100, 5ms), 10U);
  }
}

}  // namespace quorate::server::renewal_batcher_test
