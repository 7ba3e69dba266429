// Tests the rules of `quorate doctor` for the history of keys.
#include <gtest/gtest.h>

#include "src/diagnosis/diagnosis.h"

namespace quorate::diagnosis::doctor_history_test {
namespace {

// A leader that applies 1,000 entries a second. The delays are in seconds.
struct Scenario {
  int floor_delay = 20;
  int removal_delay = 1;  // behind the floor
  int mebibytes = 10;     // the limit is 100
  int retention = 20;
  bool frozen = false;
};

Findings FindingsOf(const Scenario& scenario) {
  NodeStatus status;
  status.id = 1;
  status.role = "leader";
  status.cluster_id = 7;
  NodeDocument node{{1, "node1", status}, {}, {}};
  for (int second = 200; second < 300; ++second) {
    const int floor = (second - scenario.floor_delay) * 1000;
    Json sample = {{"age_ms", 20}, {"leader", 1}, {"applied", second * 1000}};
    sample["history"] = {
        {"floor", floor},         {"removed_below", floor - scenario.removal_delay * 1000},
        {"changes", 5000},        {"bytes", scenario.mebibytes << 20},
        {"max_bytes", 100 << 20}, {"retention_us", scenario.retention * 1'000'000}};
    if (scenario.frozen) sample["frozen"] = true;
    node.document["seconds"].push_back(sample);
  }
  return Diagnose({NodeHistory(node)});
}

TEST(DoctorHistory, ReportsRemovalThatIsAMinuteBehind) {
  EXPECT_TRUE(FindingsOf({}).empty());
  EXPECT_TRUE(FindingsOf({.removal_delay = 30}).empty());
  EXPECT_TRUE(FindingsOf({.removal_delay = 90, .frozen = true}).empty());
  const Findings findings = FindingsOf({.removal_delay = 90});
  ASSERT_EQ(findings.size(), 1U);
  EXPECT_STREQ(DisplayName(findings[0].kind), "HISTORY BACKLOG");
}

TEST(DoctorHistory, ReportsASizeLimitOnlyIfItShortensTheRetention) {
  EXPECT_TRUE(FindingsOf({.mebibytes = 99}).empty());
  EXPECT_TRUE(FindingsOf({.mebibytes = 99, .retention = 0}).empty());
  const Findings findings = FindingsOf({.mebibytes = 99, .retention = 600});
  ASSERT_EQ(findings.size(), 1U);
  EXPECT_EQ(findings[0].description,
            "the history has reached its size limit of 100 MiB, so it keeps only about 21 s of its "
            "retention of 10 min 0 s");
}

TEST(DoctorHistory, ReportsAnEtcdPortWithoutHistory) {
  NodeStatus status;
  status.id = 1;
  status.role = "leader";
  status.ready = true;
  const auto count = [&status] {
    const NodeDocument node{{1, "node1", status}, {}, {}};
    Findings findings;
    FindEtcdWithoutHistory({NodeHistory(node)}, findings);
    return findings.size();
  };
  EXPECT_EQ(count(), 0U);
  status.etcd_url = "http://node1:2379";
  EXPECT_EQ(count(), 1U);
  status.history = HistoryStatus{.enabled = true};
  EXPECT_EQ(count(), 0U);
}

}  // namespace
}  // namespace quorate::diagnosis::doctor_history_test
