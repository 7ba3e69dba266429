// The first index after a restore with --short-revisions.
#include "storage/files/first_index.h"

#include <gtest/gtest.h>

#include <chrono>

namespace quorate::storage::first_index_test {
namespace {

using Time = std::chrono::system_clock::time_point;

constexpr raft::Index kBlock = raft::kHistoryIndexes;
constexpr Time kNow = std::chrono::sys_days(std::chrono::year(2030) / 6 / 1);

TEST(ShortFirstIndex, FollowsTheClockOfAConversionAndKeeps14DigitsUntil2068) {
  EXPECT_EQ(ShortFirstIndexAfterRestore(5'000, kNow), FirstIndexAfterConversion(5'000, kNow));
  const Time late = std::chrono::sys_days(std::chrono::year(2068) / 1 / 1);
  EXPECT_LT(ShortFirstIndexAfterRestore(ShortIndexAt(kNow), late), kFirstLongIndex);
}

TEST(ShortFirstIndex, LongIndexesKeepTheDefaultRule) {
  for (const raft::Index last : {kFirstLongIndex - 1, FirstIndexAfterRestore(kNow) + 7}) {
    const Time later = kNow + std::chrono::minutes(5);
    EXPECT_EQ(ShortFirstIndexAfterRestore(last, later), FirstIndexAfterRestore(later));
  }
}

// The backups come from clusters that were started shortly before, or by a chain of restores.
TEST(ShortFirstIndex, LiesInALaterBlockAndRisesWithEverySecond) {
  for (raft::Index lead = 0; lead < 4 * kBlock; lead += kBlock / 3) {
    const raft::Index last = ShortIndexAt(kNow) + lead;
    raft::Index previous = 0;
    for (Time time = kNow; time < kNow + std::chrono::hours(4); time += std::chrono::seconds(1)) {
      const raft::Index first = ShortFirstIndexAfterRestore(last, time);
      ASSERT_GT(first / kBlock, last / kBlock);
      ASSERT_GE(first, ShortIndexAt(time));
      ASSERT_GE(first, previous + 1'000);
      previous = first;
    }
  }
}

}  // namespace
}  // namespace quorate::storage::first_index_test
