// Detection of a data directory that was replaced by an older copy.
#include "src/node/data_dir/rollback_detector.h"

#include <gtest/gtest.h>

#include <chrono>

#include "src/node/host/steady_clock.h"
#include "tests/support/memory_file_system.h"

namespace quorate::server::rollback_detector_test {
namespace {

using raft::Time;
using storage::BootHistory;

constexpr raft::Uuid kDirectory{1, 2};

class RollbackDetectorTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(files_.CreateDirectory("data")); }

  BootHistory Start(std::uint64_t boot_id) {
    auto history = storage::RecordBoot(files_, "data", boot_id);
    EXPECT_TRUE(history);
    return *history;
  }
  // The history after a start from a rolled-back volume.
  BootHistory StartCopy(BootHistory copy, std::uint64_t boot_id) {
    ++copy.starts;
    copy.boot_ids.push_back(boot_id);
    return copy;
  }

  storage::MemoryFileSystem files_;
  RollbackDetector detector_;
};

TEST_F(RollbackDetectorTest, CountsStartsAndKeepsRecentBootIds) {
  for (std::uint64_t boot = 101; boot <= 112; ++boot) Start(boot);
  const BootHistory history = Start(113);
  EXPECT_EQ(history.starts, 13U);
  EXPECT_EQ(history.boot_ids.size(), storage::kMaxBootIds);
  EXPECT_EQ(history.BootId(13), 113U);
  EXPECT_EQ(history.BootId(6), 106U);
  EXPECT_EQ(history.BootId(5), 0U) << "too long ago";
  EXPECT_EQ(history.BootId(14), 0U) << "not yet";
}

TEST_F(RollbackDetectorTest, AcceptsOrdinaryRestarts) {
  for (std::uint64_t boot = 1; boot <= 30; ++boot) {
    const BootHistory history = Start(boot);
    EXPECT_TRUE(detector_.ValidateBootHistory(kDirectory, history));
    if (boot % 7 == 0) detector_.Remember(kDirectory, history);
  }
}

TEST_F(RollbackDetectorTest, DetectsARepeatedStartNumber) {
  const BootHistory copy = Start(1);
  EXPECT_TRUE(detector_.Remember(kDirectory, Start(2)));
  const BootHistory again = StartCopy(copy, 3);
  EXPECT_FALSE(detector_.ValidateBootHistory(kDirectory, again));
  EXPECT_FALSE(detector_.ValidateBootHistory(kDirectory, StartCopy(again, 4)))
      << "further starts do not cover it up";
}

TEST_F(RollbackDetectorTest, DetectsALowerStartCount) {
  const BootHistory copy = Start(1);
  for (std::uint64_t boot = 2; boot <= 5; ++boot) Start(boot);
  detector_.Remember(kDirectory, Start(6));
  EXPECT_FALSE(detector_.ValidateBootHistory(kDirectory, StartCopy(copy, 7)));
}

TEST_F(RollbackDetectorTest, SurvivesEncodeAndDecode) {
  const BootHistory copy = Start(1);
  detector_.Remember(kDirectory, Start(2));
  EXPECT_FALSE(detector_.Remember(kDirectory, BootHistory{2, {1, 2}})) << "that is no news";
  const auto read = RollbackDetector::Decode(detector_.Encode());
  ASSERT_TRUE(read);
  EXPECT_FALSE(read->ValidateBootHistory(kDirectory, StartCopy(copy, 3)));
  EXPECT_TRUE(read->ValidateBootHistory({5, 6}, StartCopy(copy, 3))) << "another directory";
}

TEST_F(RollbackDetectorTest, AcceptsAStartThatAFullDiskLeftUncounted) {
  detector_.Remember(kDirectory, Start(1));
  EXPECT_TRUE(detector_.ValidateBootHistory(kDirectory, {0, {9}}));
}

TEST_F(RollbackDetectorTest, RejectsOnlyTheProcessThatLostEntries) {
  const BootHistory history = Start(1);
  detector_.Remember(kDirectory, history);
  detector_.MarkRolledBack(kDirectory, 1);
  EXPECT_FALSE(detector_.ValidateBootHistory(kDirectory, history));
  EXPECT_TRUE(detector_.ValidateBootHistory(kDirectory, Start(2)))
      << "its latest state was brought back";
}

TEST_F(RollbackDetectorTest, IgnoresTheLinesThatEarlierReleasesAdded) {
  detector_.Remember(kDirectory, Start(1));
  const auto read = RollbackDetector::Decode(detector_.Encode() + "old 5 6 3\nconfirmable 5 6\n");
  ASSERT_TRUE(read);
  EXPECT_EQ(read->Encode(), detector_.Encode());
}

TEST(SteadyClockTest, NeverGoesBack) {
  SteadyClock clock;
  Time underlying{std::chrono::hours(2)};
  const auto now = [&] { return clock.Now([&] { return underlying; }); };
  const Time before = now();
  underlying -= std::chrono::hours(1);
  EXPECT_EQ(now(), before);
  EXPECT_EQ(clock.jumps(), 1U);
  underlying += std::chrono::seconds(1);
  EXPECT_EQ(now(), before + std::chrono::seconds(1));
  EXPECT_EQ(clock.jumps(), 1U);
}

}  // namespace
}  // namespace quorate::server::rollback_detector_test
