// The first index and term after a restore or a conversion.
#include "storage/files/first_index.h"

#include <gtest/gtest.h>

#include <chrono>

#include "storage/files/first_term.h"

namespace quorate::storage::first_index_test {
namespace {

using namespace std::chrono_literals;
using Time = std::chrono::system_clock::time_point;

constexpr raft::Index kBlock = raft::kHistoryIndexes;
constexpr Time kNow = std::chrono::sys_days(std::chrono::year(2030) / 6 / 1);
constexpr bool kShort = true;
constexpr bool kLong = false;

TEST(FirstIndex, TheShortRuleIsThatOfAConversionAndKeeps14DigitsUntil2068) {
  EXPECT_EQ(FirstIndexAfterRestore(5'000, kNow, kShort), FirstIndexAfterConversion(5'000, kNow));
  const Time late = std::chrono::sys_days(std::chrono::year(2068) / 1 / 1);
  EXPECT_LT(FirstIndexAfterRestore(ShortIndexAt(kNow), late, kShort), kFirstLongIndex);
}

TEST(FirstIndex, BothClocksContinueThoseOfEarlierReleases) {
  constexpr raft::Index kMinutes = raft::Index{3'804} * 24 * 60;  // since 2020
  EXPECT_EQ(LongIndexAt(kNow), kMinutes << 27);
  EXPECT_EQ(ShortIndexAt(kNow), kMinutes * 60 << 16);
}

TEST(FirstIndex, LongIndexesStayLong) {
  for (const raft::Index last : {kFirstLongIndex - 1, LongIndexAt(kNow) + 7}) {
    EXPECT_EQ(FirstIndexAfterRestore(last, kNow + 1s, kShort), LongIndexAt(kNow + 1s));
  }
  EXPECT_EQ(FirstIndexAfterConversion(5'000, kNow, kLong), LongIndexAt(kNow));
}

// Each cluster makes 500 writes, and is then replaced from its own backup or from the oldest one.
TEST(FirstIndex, ALaterRestoreStartsHigherWhicheverBackupItUses) {
  for (const bool rule : {kShort, kLong}) {
    raft::Index last = 5'000;
    for (int i = 0; i < 10'000; ++i) {
      const raft::Index first =
          FirstIndexAfterRestore(i % 3 == 0 ? 5'000 : last, kNow + i * 10ms, rule);
      ASSERT_GT(first, last);
      last = first + 500;
    }
  }
}

TEST(FirstIndex, DataAheadOfTheClockGetsAMarginAndStillRises) {
  for (const bool rule : {kShort, kLong}) {
    const raft::Index last = (rule == kShort ? ShortIndexAt(kNow) : LongIndexAt(kNow)) + 2 * kBlock;
    raft::Index previous = last + kBlock;
    for (Time time = kNow; time < kNow + 100s; time += 1s) {
      const raft::Index first = FirstIndexAfterRestore(last, time, rule);
      ASSERT_GE(first, previous + 1'000);
      previous = first;
    }
  }
}

// An etcd snapshot of a restored cluster has revisions near the clock.
TEST(FirstIndex, RepeatedConversionsOfRecentRevisionsRise) {
  const raft::Index revision = ShortIndexAt(kNow);
  raft::Index previous = revision + 1'000'000'000;
  for (Time time = kNow; time < kNow + 6h; time += 1s) {
    const raft::Index first = FirstIndexAfterConversion(revision, time);
    ASSERT_GE(first, previous + 500);
    previous = first;
  }
}

TEST(FirstTerm, FollowsTheClockWhicheverBackupIsRestored) {
  const raft::Term first = FirstTermAfter(3, kNow);
  EXPECT_EQ(FirstTermAfter(3, kNow + 1s), first + 1'000);
  EXPECT_EQ(FirstTermAfter(first + 20, kNow + 1s), first + 1'000);
  const Time late = std::chrono::sys_days(std::chrono::year(2200) / 1 / 1);
  EXPECT_LT(FirstTermAfter(3, late), kFirstLongIndex);
}

TEST(FirstTerm, DataAheadOfTheClockGetsAMargin) {
  const raft::Term last = FirstTermAfter(3, kNow);
  EXPECT_GT(FirstTermAfter(last, kNow - 24h), last + 1'000);
}

}  // namespace
}  // namespace quorate::storage::first_index_test
