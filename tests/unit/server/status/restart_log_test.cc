// Tests the record of restarts and the stall meter.
#include "src/server/status/restart_log.h"

#include <gtest/gtest.h>

#include <fstream>
#include <nlohmann/json.hpp>

#include "client/common/scratch_directory.h"
#include "src/server/util/stall_meter.h"

namespace quorate::server::restart_log_test {
namespace {

class Restarts : public ::testing::Test {
 protected:
  static RestartLog::WallTime At(int second) {
    return RestartLog::WallTime(std::chrono::seconds(1'000'000 + second));
  }
  RestartLog Start(std::uint64_t number, int second) {
    return {directory_->path(), number, At(second), raft::Time(0)};
  }
  static std::string Json(const RestartLog& log) { return log.ToJson(raft::Time(0)); }

  std::unique_ptr<ScratchDirectory> directory_ = ScratchDirectory::Create("restarts").value();
};

TEST_F(Restarts, TellsACrashFromAShutdown) {
  const RestartLog first = Start(1, 0);
  EXPECT_EQ(Json(first), "[]");
  first.MarkRunning(At(10));
  Start(2, 14).MarkStopped(At(20));
  EXPECT_EQ(Json(Start(3, 21)),
            R"([{"cause":"crash","stopped_ms_ago":10500,"started_ms_ago":7000},)"
            R"({"cause":"shutdown","stopped_ms_ago":1000,"started_ms_ago":0}])");
}

TEST_F(Restarts, DoesNotGuessAfterAnotherReleaseOrCorruption) {
  const std::string unknown = R"([{"cause":"unknown","stopped_ms_ago":0,"started_ms_ago":0}])";
  Start(1, 0);
  EXPECT_EQ(Json(Start(3, 60)), unknown);
  std::ofstream(directory_->path() + "/RESTARTS") << "running 3 -5\n\"x 1 2\n";
  EXPECT_EQ(Json(Start(4, 70)), unknown);
}

TEST_F(Restarts, KeepsALimitedNumberForTenMinutes) {
  for (int i = 1; i < 250; ++i) Start(static_cast<std::uint64_t>(i), i);
  EXPECT_EQ(nlohmann::json::parse(Json(Start(250, 250))).size(), RestartLog::kMaxRestarts);
  EXPECT_EQ(nlohmann::json::parse(Json(Start(251, 900))).size(), 1U);
}

TEST(StallMeter, NoticesAStallBeforeItsTimerRuns) {
  StallMeter meter;
  meter.OnDeadline(raft::Time(5'000'000));
  const raft::Time due = meter.NextDeadline();
  const raft::Time early = due + Stall::kMinLength - raft::Duration(1);
  EXPECT_FALSE(meter.LatestAt(early).HasBacklogAt(early));
  const raft::Time resumed = due + raft::Duration(800'000);
  EXPECT_TRUE(meter.LatestAt(resumed).HasBacklogAt(resumed));
  const Stall stall = meter.LatestAt(resumed + Stall::kBacklogTime);
  EXPECT_FALSE(stall.HasBacklogAt(resumed + Stall::kBacklogTime));
  EXPECT_EQ(stall.OverlapWith(raft::Time(0), raft::Time::max()), raft::Duration(800'000));
  EXPECT_EQ(stall.OverlapWith(resumed, raft::Time::max()), raft::Duration(0));
  EXPECT_EQ(meter.Take().longest, raft::Duration(800'000));
}

TEST(StallMeter, ReportsTheLongestDelayOnce) {
  StallMeter meter;
  meter.OnDeadline(raft::Time(5'000'000));
  meter.OnDeadline(meter.NextDeadline() + raft::Duration(300'000));
  meter.OnDeadline(meter.NextDeadline());
  EXPECT_EQ(meter.Take().longest, raft::Duration(300'000));
  EXPECT_EQ(meter.Take().longest, raft::Duration(0));
}

}  // namespace
}  // namespace quorate::server::restart_log_test
