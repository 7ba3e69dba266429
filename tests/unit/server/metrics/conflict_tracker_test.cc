// How many writers the tracker finds in synthetic streams of failed comparisons.
#include "src/server/metrics/conflict_tracker.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>

namespace quorate::server::conflict_tracker_test {
namespace {

using std::chrono::milliseconds;

class Conflicts : public ::testing::Test {
 protected:
  void Lose(const std::string& key, std::uint64_t expected, const std::string& request = "",
            const std::string& range = "") {
    storage::FailedComparisonPtr failed;
    storage::NoteFailedComparison(failed, range.empty() ? key : range, key, expected);
    tracker.Add(*failed, request, now);
  }
  // Each operation loses every 100 ms, and each time at another revision.
  void Retry(const std::string& key, int operations) {
    for (int round = 0; round < 10; ++round, now += milliseconds(100)) {
      for (int i = 0; i < operations; ++i) Lose(key, ++revision, key + std::to_string(i));
    }
  }

  ConflictTracker tracker;
  raft::Time now = std::chrono::hours(1);
  std::uint64_t revision = 0;
};

TEST_F(Conflicts, CountsTheOperationsThatRetry) {
  Retry("hot", 32);
  const ConflictTracker::Busiest busiest = tracker.FindBusiest();
  EXPECT_EQ(busiest.key, "hot");
  EXPECT_EQ(busiest.conflicts, 320U);
  EXPECT_LE(busiest.writers, 32U);
  EXPECT_GE(busiest.writers, 28U) << "a few request IDs may share a slot";
  tracker.StartInterval();
  EXPECT_EQ(tracker.total(), 0U);
  EXPECT_EQ(tracker.FindBusiest().writers, 0U);
}

TEST_F(Conflicts, CountsTheLosersOfEachChange) {
  for (int change = 1; change <= 20; ++change) {
    for (int i = 0; i < 31; ++i) Lose("hot", change);
  }
  EXPECT_EQ(tracker.FindBusiest().writers, 31U);
}

TEST_F(Conflicts, FastLoopsOfFewWritersHideNoContendedKey) {
  for (int change = 1; change <= 5'000; ++change) {
    for (int i = 0; i < 3; ++i) Lose("fast", change);
  }
  EXPECT_EQ(tracker.FindBusiest().writers, 3U);
  Retry("hot", 32);
  EXPECT_EQ(tracker.FindBusiest().key, "hot");
}

TEST_F(Conflicts, TheWritersOfDifferentKeysDoNotAddUp) {
  for (int round = 0; round < 10; ++round, now += milliseconds(100)) {
    for (int i = 0; i < 200; ++i) Lose(std::to_string(i / 2), ++revision, std::to_string(i));
  }
  EXPECT_EQ(tracker.total(), 2'000U);
  EXPECT_LE(tracker.FindBusiest().writers, 2U);
}

TEST_F(Conflicts, PollersAndFormerHoldersOfALockDoNotCompete) {
  for (int i = 0; i < 1'000; ++i, now += milliseconds(1)) Lose("lock", 0, std::to_string(i % 50));
  EXPECT_EQ(tracker.total(), 0U);
  for (int i = 0; i < 1'000; ++i) Lose("lock", 7);
  EXPECT_EQ(tracker.FindBusiest().writers, 0U);
}

TEST_F(Conflicts, ARequestIdThatReturnsMuchLaterIsNoRetry) {
  for (int round = 0; round < 2; ++round, now += std::chrono::minutes(1)) {
    for (int i = 0; i < 50; ++i) Lose("k", ++revision, std::to_string(i));
  }
  EXPECT_EQ(tracker.FindBusiest().writers, 1U);
}

TEST_F(Conflicts, ARangeIsOneSubjectWithItsMostFrequentKey) {
  for (int i = 0; i < 300; ++i) {
    Lose(i % 3 == 2 ? "jobs/" + std::to_string(i) : "jobs/head", 1 + i / 30, "", "jobs/");
  }
  EXPECT_EQ(tracker.FindBusiest().key, "jobs/head");
  EXPECT_EQ(tracker.FindBusiest().writers, 30U);
}

}  // namespace
}  // namespace quorate::server::conflict_tracker_test
