#include "src/server/tracing/request_log.h"

#include <gtest/gtest.h>

#include "src/gateway/sharing/call_timer.h"

namespace quorate::server::request_log_test {
namespace {

using raft::Duration;
using raft::Time;

TEST(Stages, FollowOneAnother) {
  const Milestones reached{
      .proposed = Time(110), .synced = Time(300), .committed = Time(200), .quorum_by = 2};
  Stages stages = StagesOf(reached, Time(100), Time(320));
  EXPECT_EQ(stages[Stage::kQueue], Duration(10));
  EXPECT_EQ(stages[Stage::kSync], Duration(190));
  EXPECT_EQ(stages[Stage::kQuorum], Duration(0)) << "the others were done before";
  EXPECT_EQ(stages[Stage::kApply], Duration(20));
  EXPECT_EQ(stages.Longest(), Stage::kSync);
  stages.Complete(Duration(225));
  EXPECT_EQ(stages[Stage::kReply], Duration(5));
}

TEST(Stages, AWriteThatWaitsIsWhereItStands) {
  const Stages no_quorum =
      StagesOf({.proposed = Time(110), .synced = Time(120)}, Time(100), Time(900));
  EXPECT_EQ(no_quorum.Longest(), Stage::kQuorum);
  EXPECT_EQ(no_quorum[Stage::kApply], Duration(0));
  EXPECT_EQ(StagesOf({}, Time(100), Time(900))[Stage::kQueue], Duration(800));
}

TEST(Stages, ThePlannedWaitOfAGlobalWriteIsNoDelay) {
  const Milestones reached{.proposed = Time(910), .synced = Time(960), .committed = Time(960)};
  const Stages stages = StagesOf(reached, Time(100), Time(970), {Time(900), Duration(780)});
  EXPECT_EQ(stages[Stage::kGlobal], Duration(800));
  EXPECT_EQ(stages[Stage::kQueue], Duration(10));
  EXPECT_EQ(stages.Longest(), Stage::kSync);
  const Stages slow_notice = StagesOf(reached, Time(100), Time(970), {Time(900), Duration(200)});
  EXPECT_EQ(slow_notice.Longest(), Stage::kGlobal);
  const Stages held = StagesOf({}, Time(100), Time(300), {Time::max(), Duration(780)});
  EXPECT_EQ(held[Stage::kGlobal], Duration(200));
  EXPECT_EQ(held.Longest(), Stage::kGlobal);
}

using CallOutcome = gateway::CallReport::Outcome;

std::vector<GatewayCall> ReportsOf(int took_us, int queue_us, int memory_us,
                                   CallOutcome outcome = CallOutcome::kAnswered) {
  const Waits::Clock::time_point arrived(std::chrono::seconds(1));
  gateway::CallInbox inbox;
  gateway::CallTimer timer;
  HttpRequest request;
  request.waits = {.queue = Duration(queue_us), .memory = Duration(memory_us)};
  timer.Start(&inbox, "http", "id", arrived);
  timer.SetSubject("get", "key");
  timer.Stop(arrived + Duration(took_us));
  timer.Stop(arrived + std::chrono::hours(1));
  timer.SetOutcome(request, outcome);
  timer.Report();
  timer.Report();
  std::vector<gateway::CallReport> reports;
  inbox.Take(reports);
  std::vector<GatewayCall> calls;
  calls.reserve(reports.size());
  for (const auto& report : reports) calls.emplace_back(report, std::chrono::system_clock::now());
  return calls;
}

TEST(GatewayCall, NamesAUserWhosePasswordWasAcceptedMeanwhile) {
  for (const char* accepted : {"shop", ""}) {
    const Waits::Clock::time_point arrived(std::chrono::seconds(1));
    const auto user = std::make_shared<std::string>();
    gateway::CallInbox inbox;
    gateway::CallTimer timer;
    timer.Start(&inbox, "http", "id", arrived);
    timer.SetCaller(ConnectionUsage(), user);
    timer.SetSubject("get", "key");
    *user = accepted;
    timer.Stop(arrived + std::chrono::seconds(1));
    timer.Report();
    std::vector<gateway::CallReport> reports;
    inbox.Take(reports);
    EXPECT_EQ(reports.at(0).user.view(), accepted);
  }
}

TEST(GatewayCall, IsReportedOnceAndOnlyIfDelayed) {
  EXPECT_EQ(ReportsOf(900, 0, 0).size(), 0U);
  EXPECT_EQ(ReportsOf(900, 1, 0).size(), 1U);
  EXPECT_EQ(ReportsOf(900, 0, 1).size(), 1U);
  EXPECT_EQ(ReportsOf(900'000, 0, 0).size(), 1U);
}

TEST(GatewayCall, HasStagesThatAddUpEvenIfAWaitOutlastsTheCaller) {
  EXPECT_EQ(ReportsOf(900, 500, 300).at(0).stages[Stage::kServe], Duration(100));
  const GatewayCall left = ReportsOf(900, 5'000, 300, CallOutcome::kTimedOut).at(0);
  EXPECT_EQ(left.stages[Stage::kGateway], Duration(600));
  EXPECT_EQ(left.stages[Stage::kMemory], Duration(300));
  EXPECT_EQ(left.stages[Stage::kServe], Duration(0));
  EXPECT_EQ(left.error().code(), wire::DEADLINE);
}

TEST(GatewayCall, DoesNotRepeatWhatItsNativeRequestsReport) {
  const GatewayCall call = ReportsOf(900, 200, 0, CallOutcome::kRejected).at(0);
  EXPECT_FALSE(call.FailedWaiting());
  EXPECT_FALSE(call.IsSlow(Duration(500), /*is_default=*/false));
  EXPECT_TRUE(call.IsSlow(Duration(800), /*is_default=*/false)) << "only the sum is slow";
  EXPECT_TRUE(call.IsSlow(Duration(200), /*is_default=*/true));
}

TEST(HeavyHitters, FindsWhoHasMost) {
  HeavyHitters hitters;
  for (int round = 0; round < 1000; ++round) {
    hitters.Add("heavy", 1, 1);
    hitters.Add("one of many " + std::to_string(round), 1, 1);
  }
  EXPECT_EQ(hitters.Top().name, "heavy");
  EXPECT_LE(hitters.Top().count - hitters.Top().error, 1000U);
  EXPECT_GE(hitters.Top().count, 1000U);
  EXPECT_EQ(hitters.total(), 2000U);
  hitters.Clear();
  EXPECT_EQ(hitters.Top().count, 0U);
}

TEST(RunningMedian, IsNotMovedByAFewLargeValues) {
  RunningMedian median;
  for (int i = 0; i < 1000; ++i) median.Add(Duration(i % 10 == 0 ? 5'000'000 : 1000));
  EXPECT_GT(median.value(), Duration(900));
  EXPECT_LT(median.value(), Duration(1200));
  for (int i = 0; i < 1000; ++i) median.Add(Duration(30'000));
  EXPECT_GT(median.value(), Duration(25'000)) << "what goes on becomes usual";
}

}  // namespace
}  // namespace quorate::server::request_log_test
