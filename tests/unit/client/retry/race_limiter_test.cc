// The limit on races, without sockets or clocks.
#include "client/retry/race_limiter.h"

#include <gtest/gtest.h>

#include <chrono>

namespace quorate::internal::race_limiter_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)

constexpr RaceLimiter::Time kStart = RaceLimiter::Time() + 1h;

// Returns the number of races among reads that take `latency` at every node.
int CountRaces(int reads, std::chrono::milliseconds latency, std::chrono::milliseconds interval) {
  RaceLimiter limiter;
  int races = 0;
  for (int i = 0; i < reads; ++i) {
    const RaceLimiter::Time now = kStart + i * interval;
    if (limiter.Delay(10ms) < latency) {
      ++races;
      limiter.OnRaceStarted(now);
    }
    limiter.OnReadEnded(latency, 10ms, now);
  }
  return races;
}

TEST(RaceLimiter, FewReadsRaceIfAllNodesAreSlowWhateverTheirRate) {
  for (const auto latency : {15ms, 200ms, 30'000ms}) {
    for (const auto interval : {1ms, 30ms, 60'000ms}) {
      const int races = CountRaces(1000, latency, interval);
      EXPECT_GT(races, 0);
      EXPECT_LE(races, 30) << latency.count() << " ms every " << interval.count() << " ms";
    }
  }
}

TEST(RaceLimiter, OnlyOpenAndLostRacesDelayTheNextOne) {
  RaceLimiter limiter;
  limiter.OnRaceStarted(kStart);
  limiter.OnRaceStarted(kStart);
  EXPECT_EQ(limiter.Delay(10ms), 40ms);
  for (int i = 0; i < 3; ++i) limiter.OnRaceWon();
  EXPECT_EQ(limiter.Delay(10ms), 10ms);
}

TEST(RaceLimiter, AWinIsFreeOnlyIfTheOtherAnswersComeWellWithinTheDelay) {
  RaceLimiter limiter;
  for (int round = 0; round < 20; ++round) {  // The healthy nodes need 15 ms.
    for (int i = 0; i < 10; ++i) limiter.OnReadEnded(15ms, 10ms, kStart);
    limiter.OnRaceStarted(kStart);
    limiter.OnRaceWon();
  }
  EXPECT_EQ(limiter.Delay(10ms), 40ms);
}

TEST(RaceLimiter, OneSlowRaceRaisesTheDelayAboveItsTime) {
  RaceLimiter limiter;
  limiter.OnRaceStarted(kStart);
  limiter.OnRaceWasSlow(300ms, 10ms);
  EXPECT_EQ(limiter.Delay(10ms), 320ms);
}

TEST(RaceLimiter, AFewSecondsOfPromptReadsEndTheMemoryOfAnOutage) {
  RaceLimiter limiter;
  for (int i = 0; i < 100; ++i) limiter.OnRaceStarted(kStart);
  limiter.OnReadEnded(1s, 10ms, kStart + 10s);
  for (int i = 1; i < 20; ++i) limiter.OnReadEnded(1ms, 10ms, kStart + 10s + i * 100ms);
  EXPECT_GT(limiter.Delay(10ms), 1min);
  limiter.OnReadEnded(1ms, 10ms, kStart + 12s);
  EXPECT_EQ(limiter.Delay(10ms), 10ms);
}

}  // namespace
}  // namespace quorate::internal::race_limiter_test
