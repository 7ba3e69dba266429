#include <gtest/gtest.h>

#include "storage/state/env/sleeping_rate_limiter.h"

namespace quorate::storage::rate_limiter_test {
namespace {

class RateLimiter : public testing::Test {
 protected:
  std::int64_t DelayMs(rocksdb::Env::IOPriority priority) {
    const SleepingRateLimiter::Clock::time_point now(std::chrono::hours(1));
    return (limiter_.Reserve(10'000, priority, now) - now) / std::chrono::milliseconds(1);
  }

  SleepingRateLimiter limiter_{1'000'000};
};

TEST_F(RateLimiter, AllowsOneBurstAndThenFollowsTheRate) {
  for (const int delay : {0, 10, 20}) EXPECT_EQ(DelayMs(rocksdb::Env::IO_LOW), delay);
  limiter_.SetBytesPerSecond(500'000);  // the next request exceeds a burst
  EXPECT_EQ(DelayMs(rocksdb::Env::IO_LOW), 40);
}

TEST_F(RateLimiter, FlushesGoFirstButStarveNoCompaction) {
  for (int i = 0; i < 3; ++i) DelayMs(rocksdb::Env::IO_LOW);
  for (int i = 0; i < 20; ++i) EXPECT_EQ(DelayMs(rocksdb::Env::IO_HIGH), 10 * i);
  EXPECT_EQ(DelayMs(rocksdb::Env::IO_LOW), 100);
}

}  // namespace
}  // namespace quorate::storage::rate_limiter_test
