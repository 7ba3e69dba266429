// Tests the rules of `quorate doctor` for rejected requests and members.
#include <gtest/gtest.h>

#include <array>

#include "src/diagnosis/diagnosis.h"

namespace quorate::diagnosis::doctor_refusals_test {
namespace {

constexpr std::array kCauses = {
    "overload",  "quota",   "connections",   "sessions", "watches",        "scans",
    "no_quorum", "stale",   "upgrade",       "internal", "authentication", "permission",
    "tls",       "expired", "wrong_cluster", "invalid",  "http",           "etcd",
    "compacted", "leases",  "idempotency"};

class DoctorRefusals : public ::testing::Test {
 protected:
  static constexpr std::size_t kSeconds = 20;

  // Three healthy nodes that each serve 1,000 reads a second. Node 1 is the leader.
  void SetUp() override {
    nodes_.clear();
    for (std::uint64_t id = 1; id <= 3; ++id) {
      NodeStatus node;
      node.id = id;
      node.role = id == 1 ? "leader" : "follower";
      node.cluster_id = 7;
      Json second = {{"age_ms", 20}, {"leader", 1}, {"reads", {{"count", 1000}}}};
      for (std::uint64_t peer = 1; peer <= 3; ++peer) {
        if (peer == id) continue;
        node.peers.push_back(
            {.id = peer, .address = "host", .connected = true, .met = true, .state = ""});
        second["peers"].push_back({{"id", peer}});
      }
      nodes_.push_back({{id, "node" + std::to_string(id), node}, {}, {}});
      for (std::size_t i = 0; i < kSeconds; ++i)
        nodes_.back().document["seconds"].push_back(second);
    }
  }

  // Sets a field in `seconds` samples, the last of which lies `ago` seconds back.
  void Set(std::uint64_t id, const std::string& path, const Json& value, std::size_t seconds,
           std::size_t ago = 0) {
    for (std::size_t i = kSeconds - ago - seconds; i < kSeconds - ago; ++i) {
      nodes_[id - 1].document["seconds"][i][Json::json_pointer(path)] = value;
    }
  }

  std::string AfterRejections(const std::string& cause, int rate, std::size_t seconds,
                              std::size_t ago = 0) {
    SetUp();
    Set(2, "/rejections/" + cause, {{"count", rate}, {"message", "text"}}, seconds, ago);
    return Kinds();
  }

  void RejectHandshake(std::uint64_t from, std::uint64_t to, std::size_t seconds) {
    const std::size_t index = to - (to > from ? 2 : 1);
    status(from).peers[index].connected = false;
    Set(from, "/peers/" + std::to_string(index) + "/rejection", "its certificate", seconds);
  }

  NodeStatus& status(std::uint64_t id) { return *nodes_[id - 1].report.status; }

  std::string Kinds() {
    std::string text;
    for (const Finding& finding : Diagnose(Histories(nodes_.begin(), nodes_.end()))) {
      text += std::string(DisplayName(finding.kind)) + "(" + FormatNodeIds(finding.nodes) + ")";
    }
    return text;
  }

  std::vector<NodeDocument> nodes_;
};

TEST_F(DoctorRefusals, ReportsRejectionsOnlyWhileTheyLast) {
  for (const char* cause : kCauses) {
    EXPECT_TRUE(AfterRejections(cause, 200, 8).ends_with("(2)")) << cause;
    EXPECT_EQ(AfterRejections(cause, 5000, 1), "") << cause;
    EXPECT_EQ(AfterRejections(cause, 200, 8, 10), "") << cause;
  }
}

TEST_F(DoctorRefusals, NoRejectionHidesLeaderChanges) {
  for (const char* cause : kCauses) {
    const std::string rejection = AfterRejections(cause, 200, 8);
    ASSERT_NE(rejection, "") << cause;
    Set(2, "/leader_changes", 1, 3);
    EXPECT_EQ(Kinds(), rejection + "UNREST()") << cause;
  }
}

TEST_F(DoctorRefusals, OnlyRejectionsOfAnImpairedNodeExplainTimeouts) {
  const std::set<std::string> explaining = {"internal", "no_quorum", "overload", "stale"};
  for (const char* cause : kCauses) {
    const std::string rejection = AfterRejections(cause, 200, 8);
    Set(2, "/late", 100, 3);
    EXPECT_EQ(Kinds(), rejection + (explaining.contains(cause) ? "" : "TIME-OUTS()")) << cause;
  }
}

TEST_F(DoctorRefusals, DefersOnlyAdviceThatNeedsALeader) {
  for (std::uint64_t id = 1; id <= 3; ++id) {
    status(id).role = "follower";
    status(id).frozen = true;
    Set(id, "/leader", 0, kSeconds);
  }
  status(1).peers.push_back(
      {.id = 4, .address = "host", .connected = false, .met = false, .state = ""});
  RejectHandshake(3, 1, 5);
  Set(2, "/rejections/internal", {{"count", 200}}, 8);
  Set(2, "/rejections/http", {{"count", 200}}, 8);
  std::set<Kind> deferred;
  for (const Finding& finding : Diagnose(Histories(nodes_.begin(), nodes_.end()))) {
    if (finding.advice.starts_with("restore a majority first")) deferred.insert(finding.kind);
  }
  EXPECT_EQ(deferred, (std::set{Kind::kFrozen, Kind::kNeverStarted, Kind::kInternalErrors}));
}

TEST_F(DoctorRefusals, IgnoresOccasionalMistakesAndBackPressure) {
  EXPECT_EQ(AfterRejections("authentication", 1, 5), "");
  EXPECT_EQ(AfterRejections("invalid", 20, 15), "");
  EXPECT_EQ(AfterRejections("overload", 5, 15), "");
  EXPECT_EQ(AfterRejections("no_quorum", 500, 3), "");
  EXPECT_EQ(AfterRejections("sessions", 1, 2), "SESSION LIMIT(2)");
}

TEST_F(DoctorRefusals, NamesTheNodeWhoseHandshakesFail) {
  RejectHandshake(3, 1, 1);
  EXPECT_EQ(Kinds(), "");
  RejectHandshake(3, 1, 5);
  RejectHandshake(3, 2, 5);
  Set(3, "/rejections/no_quorum", {{"count", 500}}, 10);
  EXPECT_EQ(Kinds(), "PEER REJECTED(3)");
}

TEST_F(DoctorRefusals, TellsAStrangerFromAMemberThatCannotBeDialled) {
  RejectHandshake(3, 1, 6);
  Set(3, "/peers/0/unconfirmed", true, 6);
  Set(1, "/peers/1/connected", false, 6);
  Set(1, "/strangers/0", {{"claims", 3}, {"address", "a:1"}, {"reason", ""}, {"certain", false}},
      1);
  EXPECT_EQ(Kinds(), "ONE-WAY(1 and 3)");
  Set(1, "/strangers/0/certain", true, 1);
  EXPECT_EQ(Kinds(), "ONE-WAY(1 and 3)STRANGER()");
}

TEST_F(DoctorRefusals, AMemberThatMakesNoProgressIsNotHealthy) {
  Set(1, "/peers/1/lag", 9, 10);
  Set(1, "/peers/1/match", 0, 10);
  EXPECT_EQ(Kinds(), "NOT READY(3)");
  status(3).snapshot = SnapshotFetch{.bytes_per_second = 1};
  EXPECT_EQ(Kinds(), "");
  status(3).snapshot.reset();
  status(1).peers[1].match = 1;
  EXPECT_EQ(Kinds(), "");
}

TEST_F(DoctorRefusals, ReportsLastingStatesOfMembers) {
  Set(1, "/joint", true, 1);
  status(2).not_ready_reason = "catching up";
  EXPECT_EQ(Kinds(), "");
  Set(1, "/joint", true, 5);
  Set(2, "/age_ms", nullptr, 5);
  EXPECT_EQ(Kinds(), "CHANGE STUCK()NOT READY(2)");
  Set(2, "/state_lost", true, 1);
  EXPECT_EQ(Kinds(), "CHANGE STUCK()STATE LOST(2)");
}

TEST_F(DoctorRefusals, AnUnfinishedBootstrapExplainsTheMissingLeader) {
  for (std::uint64_t id = 1; id <= 3; ++id) {
    status(id).cluster_id = 0;
    status(id).role = "follower";
    status(id).not_ready_reason = "not bootstrapped";
    Set(id, "/leader", 0, kSeconds);
  }
  EXPECT_EQ(Kinds(), "NOT BOOTSTRAPPED()");
}

}  // namespace
}  // namespace quorate::diagnosis::doctor_refusals_test
