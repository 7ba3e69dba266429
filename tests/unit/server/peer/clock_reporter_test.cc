// When a node logs its peers' clocks, and when it marks a step of its own.
#include "src/server/peer/clock_reporter.h"

#include <gtest/gtest.h>
#include <spdlog/sinks/ostream_sink.h>

#include <algorithm>
#include <sstream>

#include "src/server/util/logger.h"

namespace quorate::server::clock_reporter_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class ClockReporterTest : public ::testing::Test {
 protected:
  // Returns what the reporter logs while the peer answers for `count` seconds.
  std::string Sweep(int count = 1) {
    out_.str("");
    for (int i = 0; i < count; ++i) {
      now_ += seconds(1);
      links_[2].clock = clock_;
      links_[2].last_pong = now_;
      reporter_.Sweep(links_, now_, log_);
    }
    return out_.str();
  }

  std::ostringstream out_;
  Logger log_{LogFormat::kText, spdlog::level::info, 1,
              std::make_shared<spdlog::sinks::ostream_sink_mt>(out_)};
  PeerClock clock_{.uptime_difference = seconds(7), .run = 5, .error = milliseconds(1)};
  std::map<raft::NodeId, LinkStats> links_;
  raft::Time now_{0};
  ClockReporter reporter_;
};

TEST_F(ClockReporterTest, ARightClockIsLoggedOnceForEachRun) {
  EXPECT_TRUE(
      Sweep().contains("info    node=1 term=0 peer clock peer=2 ahead_ms=0 within_ms=1 "
                       "peer_run=5 older_ms=7000 run="));
  log_.Info("something");
  clock_.wall_difference = clock_.error = milliseconds(400);  // a delayed pong
  EXPECT_EQ(Sweep(60), "");
  clock_.run = 6;
  EXPECT_TRUE(Sweep().contains("peer_run=6"));
  clock_.wall_difference = clock_.error = milliseconds(1);
  EXPECT_TRUE(Sweep().contains("within_ms=1 "));
}

TEST_F(ClockReporterTest, AWrongClockIsRepeatedOnlyAfterOtherLines) {
  Sweep();
  clock_.wall_difference = seconds(90);
  EXPECT_TRUE(Sweep().contains("warning node=1 term=0 peer clock peer=2 ahead_ms=90000"));
  log_.Info("something");
  EXPECT_EQ(Sweep(4), "");
  EXPECT_EQ(std::ranges::count(Sweep(60), '\n'), 1);
  clock_.wall_difference = seconds(0);
  EXPECT_TRUE(Sweep().contains("warning node=1 term=0 peer clock peer=2 ahead_ms=0"));
}

TEST_F(ClockReporterTest, DriftIsLogged) {
  Sweep();
  clock_.uptime_difference += milliseconds(30);
  EXPECT_TRUE(Sweep().contains("older_ms=7030"));
}

TEST(ClockStepDetector, ReportsEachStepOnceAndAddsUpSmallOnes) {
  ClockStepDetector steps;
  const auto step_at = [&](int wall_ms, int uptime_ms) {
    return steps.StepAt({milliseconds(wall_ms), milliseconds(uptime_ms)}).count();
  };
  EXPECT_EQ(step_at(500'000, 0), 0);
  EXPECT_EQ(step_at(411'000, 1000), -90'000);
  EXPECT_EQ(step_at(412'003, 2000), 0);
  EXPECT_EQ(step_at(413'006, 3000), 6);
}

}  // namespace
}  // namespace quorate::server::clock_reporter_test
