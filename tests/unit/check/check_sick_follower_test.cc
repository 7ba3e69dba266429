// Tests the checker that requires calls to succeed while one follower's fault is the only one.
#include <functional>
#include <string>

#include "tests/unit/check/history_builder.h"

namespace quorate::check::check_sick_follower_test {
namespace {

constexpr Time kSecond = 1'000'000;
constexpr Time kTenth = kSecond / 10;
constexpr int kSeconds = 30;
constexpr const char* kTimedOut = R"(,"error":{"code":"DEADLINE","class":"not_executed"})";

// The status that a node reports at a time.
struct Status {
  int leader = 1;
  int applied = 3;
};
using Statuses = std::function<Status(int node, Time at)>;

class Cluster : public HistoryBuilder {
 public:
  explicit Cluster(
      const std::string& header = "", const Statuses& statuses = [](int, Time) { return Status(); })
      : HistoryBuilder("register", header) {
    Write(0, 0, 7, 3);
    for (Time at = kTenth / 2; at < kSeconds * kSecond; at += kTenth) {
      for (int node = 1; node <= 3; ++node) {
        const Status status = statuses(node, at);
        Line(R"({"sample":)" + std::to_string(node) + R"(,"at":)" + std::to_string(at) +
             R"(,"leader":)" + std::to_string(status.leader) + R"(,"applied":)" +
             std::to_string(status.applied) + "}");
      }
    }
  }

  Cluster& Fault(const std::string& name, const std::string& nodes, int first, int last) {
    Line(R"({"fault":")" + name + R"(","nodes":[)" + nodes + R"(],"at":)" +
         std::to_string(first * kSecond) + R"(,"until":)" + std::to_string(last * kSecond) + "}");
    return *this;
  }
  Cluster& PauseNode3() { return Fault("pause-one", "3", 10, 14); }

  // These calls begin at 11 s and end at 12 s.
  Cluster& Failed(int count, const std::string& level = "eventual", const std::string& more = "") {
    const std::string fields = R"(,"level":")" + level + '"' + kTimedOut + more;
    for (int i = 0; i < count; ++i) Op("read", 11 * kSecond, 12 * kSecond, "fail", fields);
    return *this;
  }
  Cluster& Served(int count, const std::string& level, const std::string& more = "") {
    for (int i = 0; i < count; ++i) Read(level, 11 * kSecond, 12 * kSecond, "7", 3, 3, more);
    return *this;
  }
};

void ExpectFound(const HistoryBuilder& lines, const std::string& words = "10 of 10") {
  ExpectViolation(lines, "sick-follower", words);
}

TEST(SickFollower, ReadsThatWaitForItAreViolations) {
  ExpectFound(
      Cluster().PauseNode3().Failed(10),
      "10 of 10 unpinned eventual reads failed while one follower's fault was the only one, "
      "such as read #11 (DEADLINE) during pause-one of node 3");
  ExpectValid(Cluster().PauseNode3().Failed(9));
}

TEST(SickFollower, TheRowCountsTheJudgedOperations) {
  const Report report = Cluster().PauseNode3().Failed(2).Served(5, "strong").RunCheckers();
  const auto row = std::ranges::find(report.checkers, "sick-follower", &CheckerResult::name);
  ASSERT_NE(row, report.checkers.end());
  EXPECT_EQ(row->checked, 7U);
  EXPECT_TRUE(row->detail.starts_with("2 of 7 operations failed")) << row->detail;
}

TEST(SickFollower, OtherGroupsDoNotDiluteALevel) {
  ExpectFound(Cluster().PauseNode3().Failed(10).Served(2000, "strong"));
  ExpectFound(Cluster().PauseNode3().Failed(10).Served(2000, "eventual", R"(,"node":1)"));
  ExpectValid(Cluster().PauseNode3().Failed(10).Served(2000, "eventual"));
}

TEST(SickFollower, ErrorsOfSeveralLevelsAddUp) {
  ExpectFound(Cluster().PauseNode3().Failed(5).Failed(5, "session"), "10 of 10 operations");
}

TEST(SickFollower, AWriteWithAnUnknownOutcomeCountsUntilItsClientGaveUp) {
  Cluster cluster = Cluster().PauseNode3().Fault("kill-all", "1,2,3", 15, 16);
  for (int i = 0; i < 10; ++i) {
    cluster.Op("write", 11 * kSecond, 12 * kSecond, "info",
               R"(,"value":)" + std::to_string(10 + i) + kTimedOut);
  }
  ExpectFound(cluster, "10 of 10 unpinned writes");
}

TEST(SickFollower, OnlyCallsThroughHealthyNodesMustSucceed) {
  ExpectValid(Cluster().PauseNode3().Failed(10, "eventual", R"(,"node":3)"));
  ExpectFound(Cluster().PauseNode3().Failed(10, "eventual", R"(,"node":2)"),
              "eventual reads through healthy nodes");
}

TEST(SickFollower, TheExceptionsOfCalmPeriodsApply) {
  ExpectValid(Cluster().PauseNode3().Failed(10, "session", R"(,"on_unmet":"refuse")"));
  ExpectValid(Cluster().PauseNode3().Failed(10, "eventual", R"(,"impatient":true)"));
  const auto hasty = [] { return Cluster(R"(,"timeout_us":500000)").PauseNode3().Failed(10); };
  ExpectValid(hasty().Served(40, "eventual"));
  ExpectFound(hasty().Served(39, "eventual"), "10 of 49");
}

TEST(SickFollower, TheFaultMustHitOneFollowerOfAMajority) {
  ExpectValid(Cluster().Fault("pause-one", "1", 10, 14).Failed(10));
  ExpectValid(Cluster().Fault("pause-minority", "2,3", 10, 14).Failed(10));
  ExpectValid(Cluster().Fault("bridge", "3", 10, 14).Failed(10));
  ExpectValid(Cluster(R"(,"voters":2)").PauseNode3().Failed(10));
  ExpectValid(Cluster(R"(,"external":true)").PauseNode3().Failed(10));
  ExpectValid(Cluster(R"(,"database":"etcd")").PauseNode3().Failed(10));
}

TEST(SickFollower, CallsInFlightAtTheStartAreNotJudged) {
  ExpectValid(Cluster().Fault("kill-one", "3", 11, 14).Failed(10));
}

TEST(SickFollower, OnlyTheOtherNodesTellWhoLeads) {
  const auto claims = [](int node, Time) { return Status{.leader = node == 3 ? 3 : 1}; };
  ExpectFound(Cluster("", claims).PauseNode3().Failed(10));
  const auto takes_over = [](int, Time at) { return Status{.leader = at > 13 * kSecond ? 3 : 1}; };
  ExpectValid(Cluster("", takes_over).PauseNode3().Failed(10));
  const auto is_lost = [](int, Time at) { return Status{.leader = at > 11 * kSecond ? 0 : 1}; };
  ExpectFound(Cluster("", is_lost).PauseNode3().Failed(10));
}

TEST(SickFollower, AnotherFaultExcusesUntilItsRecoveryEnds) {
  const auto failed = [] { return Cluster().PauseNode3().Failed(10); };
  ExpectValid(failed().Fault("cut-clients", "1,2,3", 12, 13));
  ExpectValid(failed().Fault("pause-one", "2", 12, 13));
  ExpectValid(failed().Fault("machine", "1,2,3", 5, 6));
  ExpectFound(failed().Fault("kill-leader", "1", 4, 5));
  ExpectFound(failed().Fault("kill-leader", "1", 13, 14));
  ExpectFound(failed().Fault("small-logs", "", 0, 20));
}

TEST(SickFollower, AnEarlierFollowerExcusesOnlyUntilItHasCaughtUp) {
  ExpectFound(Cluster().Fault("kill-one", "2", 7, 9).PauseNode3().Failed(10));
  ExpectValid(Cluster().Fault("disk-full", "2", 7, 9).PauseNode3().Failed(10));
  ExpectFound(Cluster().Fault("disk-full", "3", 7, 9).PauseNode3().Failed(10));
  ExpectValid(
      Cluster().Fault("kill-one", "2", 7, 9).PauseNode3().Failed(10, "eventual", R"(,"node":2)"));
  const auto lags = [](int node, Time) { return Status{.applied = node == 2 ? 2 : 3}; };
  ExpectValid(Cluster("", lags).Fault("kill-one", "2", 7, 9).PauseNode3().Failed(10));
  ExpectFound(Cluster("", lags).Fault("kill-one", "2", 4, 5).PauseNode3().Failed(10));
}

}  // namespace
}  // namespace quorate::check::check_sick_follower_test
