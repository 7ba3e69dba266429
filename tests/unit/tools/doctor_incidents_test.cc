// Tests the rules for restarts, stalls, isolation, advice and ended incidents.
#include <gtest/gtest.h>

#include "src/diagnosis/incidents.h"

namespace quorate::diagnosis::doctor_incidents_test {
namespace {

constexpr int kSeconds = 120;

// Times are seconds before the present. Node 1 is the leader.
class DoctorIncidents : public ::testing::Test {
 protected:
  DoctorIncidents() { Build(3); }

  void Build(std::uint64_t size, std::size_t seconds = kSeconds) {
    nodes_.clear();
    for (std::uint64_t id = 1; id <= size; ++id) {
      NodeStatus status;
      status.id = id;
      status.cluster_id = 7;
      status.role = id == 1 ? "leader" : "follower";
      status.member = "voter";
      Json sample = {{"term", 1}, {"leader", 1}, {"age_ms", 40}, {"syncs", {{"mean_us", 900}}}};
      for (std::uint64_t peer = 1; peer <= size; ++peer) {
        if (peer == id) continue;
        status.peers.push_back({.id = peer,
                                .address = "",
                                .connected = true,
                                .met = true,
                                .state = "",
                                .member = "voter"});
        sample["peers"].push_back({{"id", peer}, {"heard_ms", 20}, {"crashes", 0}});
      }
      const Json document = {{"seconds", Json::array_t(seconds, sample)},
                             {"restarts", Json::array()}};
      nodes_.push_back({{id, "node", status}, document, {}});
    }
  }

  Json& Seconds(std::uint64_t id) { return nodes_[id - 1].document["seconds"]; }
  Json& At(std::uint64_t id, int ago) {
    return Seconds(id)[Seconds(id).size() - 1 - static_cast<std::size_t>(ago)];
  }
  Json& Link(std::uint64_t id, std::uint64_t peer, int ago) {
    return At(id, ago)["peers"][peer - (peer > id ? 2 : 1)];
  }
  void Set(std::uint64_t id, int from, int to, const char* path, const Json& value) {
    for (int ago = from; ago >= to; --ago) At(id, ago)[Json::json_pointer(path)] = value;
  }
  void Block(std::uint64_t sender, std::uint64_t receiver, int from, int to = 0) {
    for (int ago = from; ago >= to; --ago)
      Link(receiver, sender, ago)["heard_ms"] = (from - ago) * 1000;
  }
  void Cut(std::uint64_t a, std::uint64_t b, int from, int to = 0) {
    Block(a, b, from, to);
    Block(b, a, from, to);
  }
  void Restart(std::uint64_t id, const char* cause, int stopped, int started) {
    nodes_[id - 1].document["restarts"].push_back(
        {{"cause", cause}, {"stopped_ms_ago", stopped * 1000}, {"started_ms_ago", started * 1000}});
    Seconds(id).erase(Seconds(id).begin(), Seconds(id).end() - started);
  }
  void Kill(std::uint64_t id, int ago) {
    Error error;
    error.code = ErrorCode::kCannotConnect;
    nodes_[id - 1].report.status = std::unexpected(error);
    nodes_[id - 1].document = nullptr;
    for (const NodeDocument& node : nodes_) {
      if (node.report.status) Block(id, node.report.id, ago);
    }
  }
  void Stall(std::uint64_t id, int times, int cpu_wait_ms) {
    for (int i = 0; i < times; ++i)
      At(id, 3 * i).update({{"stall_ms", 280}, {"cpu_wait_ms", cpu_wait_ms}});
  }

  Findings Found() { return Diagnose(Histories(nodes_.begin(), nodes_.end())); }
  std::vector<Incident> Incidents() {
    return EndedIncidents(Histories(nodes_.begin(), nodes_.end()));
  }
  // "ISOLATED 3; SLOW DISK 1"
  template <typename List>
  static std::string Summary(const List& list) {
    std::string text;
    for (const auto& one : list) {
      text += (text.empty() ? "" : "; ") + std::string(DisplayName(one.kind)) +
              (one.nodes.empty() ? "" : " ") + FormatNodeIds(one.nodes);
    }
    return text;
  }
  std::string Current() { return Summary(Found()); }
  std::string Ended() { return Summary(Incidents()); }

  std::vector<NodeDocument> nodes_;
};

TEST_F(DoctorIncidents, AHealthyClusterHasNone) {
  EXPECT_EQ(Current() + Ended(), "");
}

TEST_F(DoctorIncidents, ARollingRestartIsNoProblem) {
  for (const int id : {1, 2, 3})
    Restart(static_cast<std::uint64_t>(id), "shutdown", 40 - 10 * id, 38 - 10 * id);
  EXPECT_EQ(Current(), "");
  EXPECT_EQ(Ended(), "RESTART 3; RESTART 2; RESTART 1");
}

TEST_F(DoctorIncidents, OneCrashIsAnIncidentAndTwoAreALoop) {
  Restart(2, "crash", 20, 18);
  EXPECT_EQ(Current(), "");
  EXPECT_EQ(Ended(), "CRASH 2");
  Restart(2, "crash", 10, 8);
  EXPECT_EQ(Current(), "CRASH LOOP 2");
  EXPECT_EQ(Ended(), "");
}

TEST_F(DoctorIncidents, ACrashLoopEnds) {
  for (const int ago : {90, 85, 80}) Restart(2, "crash", ago, ago - 1);
  EXPECT_EQ(Current(), "");
  EXPECT_EQ(Ended(), "CRASH 2");
}

TEST_F(DoctorIncidents, RepeatedRestartsLastAsLongAsTheirDowntime) {
  for (const char* cause : {"crash", "shutdown"}) {
    Build(3, 300);
    for (const int ago : {152, 100}) Restart(2, cause, ago, ago - 2);
    const std::vector<Incident> incidents = Incidents();
    ASSERT_EQ(incidents.size(), 1U);
    EXPECT_EQ(incidents[0].duration.count(), 4000);
    EXPECT_TRUE(incidents[0].description.ends_with("2 times; it was unavailable for 4.0 s of 54 s"))
        << incidents[0].description;
  }
}

TEST_F(DoctorIncidents, RepeatedStallsLastAsLongAsTheirSum) {
  At(3, 80)["late_ms"] = At(3, 60)["late_ms"] = 2000;
  ASSERT_EQ(Ended(), "STOOD STILL 3");
  EXPECT_NEAR(Incidents()[0].duration.count(), 4000, 100);
}

TEST_F(DoctorIncidents, EachCrashOfASeriesExplainsItsElection) {
  for (const int ago : {112, 70}) Restart(2, "crash", ago, ago - 2);
  Set(1, 111, 0, "/term", 2);
  EXPECT_EQ(Ended(), "CRASH 2");
}

TEST_F(DoctorIncidents, CrashesThatFollowTheLeaderAreOneLoop) {
  for (const int id : {1, 2, 3})
    Restart(static_cast<std::uint64_t>(id), "crash", 20 - 5 * id, 19 - 5 * id);
  EXPECT_EQ(Current(), "CRASH LOOP 1, 2 and 3");
}

TEST_F(DoctorIncidents, PeersKnowTheCrashesOfANodeThatIsDown) {
  Kill(3, 2);
  EXPECT_EQ(Current(), "DOWN 3");
  for (int ago = 6; ago >= 0; --ago) Link(1, 3, ago)["crashes"] = 1;
  EXPECT_EQ(Current(), "CRASH LOOP 3");
  Link(2, 3, 0)["stopping"] = true;
  EXPECT_EQ(Current(), "DOWN 3");
}

TEST_F(DoctorIncidents, NamesAMemberWithAnUnknownClientAddress) {
  Kill(3, 10);
  Restart(1, "shutdown", 60, 55);
  Restart(2, "shutdown", 30, 25);
  for (const std::size_t i : {0, 1}) nodes_[i].report.status->peers[1].connected = false;
  nodes_[2].report.id = 0;
  EXPECT_EQ(Current(), "DOWN 3");
  nodes_.pop_back();
  EXPECT_EQ(Current(), "DOWN 3");
  EXPECT_EQ(Ended(), "RESTART 2; RESTART 1");
}

TEST_F(DoctorIncidents, AnUnrelatedFindingDoesNotHideElections) {
  Set(2, 3, 0, "/leader_changes", 1);
  nodes_[0].report.status->frozen = true;
  EXPECT_EQ(Current(), "FROZEN; UNREST");
}

TEST_F(DoctorIncidents, AStallExplainsOnlyTheElectionsAroundIt) {
  At(3, 20)["late_ms"] = 2000;
  Set(2, 21, 18, "/leader_changes", 1);
  EXPECT_EQ(Current(), "STOOD STILL 3");
  Set(2, 3, 0, "/leader_changes", 1);
  EXPECT_EQ(Current(), "STOOD STILL 3; UNREST");
}

TEST_F(DoctorIncidents, OneDelayedFsyncOfAnIdleNodeIsNoSlowDisk) {
  Set(3, 9, 0, "/syncs", {{"count", 0}});
  Set(3, 9, 9, "/syncs/mean_us", 12'500);
  EXPECT_EQ(Current() + Ended(), "");
}

TEST_F(DoctorIncidents, APowerFailureIsOneOutage) {
  for (const std::uint64_t id : {1, 2, 3}) Restart(id, "crash", 50, 36);
  EXPECT_EQ(Current(), "");
  ASSERT_EQ(Ended(), "OUTAGE 1, 2 and 3");
  EXPECT_NEAR(Incidents()[0].duration.count(), 14'000, 1000);
  EXPECT_NEAR(Incidents()[0].ended_ago.count(), 36'000, 1000);
}

TEST_F(DoctorIncidents, AnImmediateRestartOfAllNodesIsAnOutage) {
  for (const std::uint64_t id : {1, 2, 3}) Restart(id, "crash", 20, 20);
  EXPECT_EQ(Ended(), "OUTAGE 1, 2 and 3");
}

TEST_F(DoctorIncidents, APausedMajorityIsOneOutage) {
  At(1, 36)["late_ms"] = At(2, 36)["late_ms"] = 6000;
  for (int ago = 41; ago > 36; --ago)
    At(3, ago).update({{"leader", 0}, {"age_ms", (42 - ago) * 1000}});
  EXPECT_EQ(Current(), "");
  ASSERT_EQ(Ended(), "OUTAGE 1 and 2");
  EXPECT_NEAR(Incidents()[0].duration.count(), 6000, 1000);
  EXPECT_FALSE(Incidents()[0].at_least);
}

TEST_F(DoctorIncidents, AnOutageOfStoppedNodesMayBeLongerThanTheHistory) {
  Restart(1, "crash", 9000, 30);
  Restart(2, "crash", 2730, 30);
  Restart(3, "crash", 1000, 30);
  ASSERT_EQ(Ended(), "OUTAGE 2 and 3; CRASH 1");
  EXPECT_NEAR(Incidents()[0].duration.count(), 2'700'000, 1000);
  EXPECT_TRUE(Incidents()[0].at_least);
  EXPECT_EQ(Incidents()[1].duration.count(), 8'970'000);
  EXPECT_FALSE(Incidents()[1].at_least);
}

TEST_F(DoctorIncidents, TheAgeOfTheDataDatesAnOutageBeforeTheHistory) {
  Build(3, 600);
  for (const std::uint64_t id : {1, 2, 3}) {
    for (int ago = 599; ago > 30; --ago)
      At(id, ago).update({{"leader", 0}, {"age_ms", (2730 - ago) * 1000}});
  }
  const std::vector<Incident> incidents = Incidents();
  ASSERT_EQ(Summary(incidents), "OUTAGE");
  EXPECT_NEAR(incidents[0].duration.count(), 2'700'000, 1000);
  EXPECT_TRUE(incidents[0].at_least);
}

TEST_F(DoctorIncidents, FaultsAtTheStartOfTheHistoryHaveLowerBounds) {
  Cut(1, 3, kSeconds - 1, 80);
  Set(2, kSeconds - 1, 60, "/syncs/mean_us", 60'000);
  Set(3, kSeconds - 1, 40, "/stall_ms", 280);
  Set(1, kSeconds - 1, 25, "/frozen", true);
  ASSERT_EQ(Ended(), "FROZEN; STOOD STILL 3; SLOW DISK 2; NO LINK 1 and 3");
  for (const Incident& incident : Incidents())
    EXPECT_TRUE(incident.at_least) << DisplayName(incident.kind);
}

TEST_F(DoctorIncidents, ACrashLoopMayPredateTheHistory) {
  Build(3, 600);
  for (const int ago : {590, 570, 550}) Restart(2, "crash", ago, ago - 1);
  const std::vector<Incident> incidents = Incidents();
  ASSERT_EQ(Summary(incidents), "CRASH 2");
  EXPECT_TRUE(incidents[0].at_least);
}

TEST_F(DoctorIncidents, SilenceSinceARestartIsALowerBound) {
  Cut(1, 3, 100);
  EXPECT_TRUE(Found().at(0).description.ends_with("for 100 s"));
  Restart(3, "shutdown", 32, 31);
  for (int ago = 30; ago >= 0; --ago) Link(3, 1, ago)["heard_ms"] = nullptr;
  EXPECT_TRUE(Found().at(0).description.ends_with("for at least 30 s"));
}

TEST_F(DoctorIncidents, WarnsBeforeTheDatabaseIsFull) {
  DiskStatus& disk = nodes_[1].report.status->disk;
  disk.database_bytes = 850;
  EXPECT_EQ(Current(), "");
  disk.max_database_bytes = 1100;
  EXPECT_EQ(Current(), "");
  disk.max_database_bytes = 1000;
  EXPECT_EQ(Current(), "DATABASE NEARLY FULL 2");
  disk.database_full = true;
  EXPECT_EQ(Current(), "DATABASE FULL 2");
}

TEST_F(DoctorIncidents, WarnsBeforeOneUserReachesItsShareOfTheStoredResults) {
  Set(1, 20, 0, "/idempotency", {{"bytes", 590}, {"max_bytes", 1000}});
  Set(2, 20, 0, "/idempotency", {{"bytes", 590}, {"max_bytes", 600}});
  EXPECT_EQ(Current(), "");
  Set(1, 2, 0, "/idempotency/bytes", 610);
  EXPECT_EQ(Current(), "RESULTS NEARLY FULL 1");
}

TEST_F(DoctorIncidents, WarnsOfMemoryThatStaysNearItsBudget) {
  Set(2, 20, 0, "/memory", {{"bytes", 850}, {"budget_bytes", 1000}});
  Set(2, 2, 0, "/memory/bytes", 950);
  EXPECT_EQ(Current(), "");
  Set(2, 9, 0, "/memory/bytes", 950);
  EXPECT_EQ(Current(), "HIGH MEMORY 2");
  Set(2, 9, 0, "/memory/budget_bytes", 0);
  EXPECT_EQ(Current(), "");
}

TEST_F(DoctorIncidents, LostHistoryIsNoOutage) {
  for (int ago = 100; ago > 60; --ago)
    At(3, ago).update({{"leader", 0}, {"age_ms", (101 - ago) * 1000}});
  Restart(1, "shutdown", 31, 30);
  Restart(2, "shutdown", 21, 20);
  EXPECT_EQ(Ended(), "RESTART 2; RESTART 1");
}

TEST_F(DoctorIncidents, ShortStallsMustRepeat) {
  Stall(2, 2, 0);
  EXPECT_EQ(Current() + Ended(), "");
  Stall(2, 3, 0);
  EXPECT_EQ(Current(), "STOOD STILL 2");
  EXPECT_EQ(Ended(), "");
}

TEST_F(DoctorIncidents, OneSuspensionOfHalfASecondIsReported) {
  At(1, 3).update({{"stall_ms", 750}, {"cpu_wait_ms", 700}});
  EXPECT_EQ(Current() + Ended(), "");
  At(1, 3)["cpu_wait_ms"] = 2;
  EXPECT_EQ(Current(), "STOOD STILL 1");
}

TEST_F(DoctorIncidents, ARequestDelaysOthersForLongOrRepeatedly) {
  const auto delay = [&](std::uint64_t node, int ago, int ms, const char* client) {
    At(node, ago)["delays"] = {{"operation", "delete_range"},
                               {"key", "old/\n"},
                               {"user", "batch"},
                               {"client", client},
                               {"longest_us", 1000 * ms}};
  };
  delay(1, 2, 120, "cleaner");
  delay(1, 5, 130, "cleaner");
  EXPECT_EQ(Current() + Ended(), "");
  delay(1, 8, 110, "cleaner");
  delay(2, 8, 140, "");  // a follower does not know the client
  ASSERT_EQ(Found().size(), 1U);
  EXPECT_EQ(Found().front().description,
            R"(delete_range "old/\n" of user batch by client "cleaner" made other requests wait )"
            "for up to 130.0 ms");
  for (const int ago : {2, 5, 8}) At(1, ago).erase("delays");
  delay(1, 70, 530, "cleaner");
  EXPECT_TRUE(Found().empty());
  ASSERT_EQ(Incidents().size(), 1U);
  EXPECT_EQ(Incidents().front().kind, Kind::kDelaysOthers);
}

TEST_F(DoctorIncidents, ABusyMachineIsNotAccused) {
  Stall(2, 5, 270);
  EXPECT_EQ(Current() + Ended(), "");
  Stall(2, 12, 270);
  EXPECT_EQ(Current(), "STOOD STILL 2") << "only this node is short of CPU";
  for (const std::uint64_t id : {1, 3}) Stall(id, 6, 270);
  EXPECT_EQ(Current() + Ended(), "");
}

TEST_F(DoctorIncidents, AnIsolatedNodeIsOneFinding) {
  Block(1, 3, 10);
  EXPECT_EQ(Current(), "ONE-WAY 1 and 3");
  Block(2, 3, 9);
  EXPECT_EQ(Current(), "ISOLATED 3");
  for (const std::uint64_t id : {1, 2}) Block(3, id, 10);
  EXPECT_EQ(Current(), "ISOLATED 3");
  EXPECT_EQ(Ended(), "");
  Kill(2, 3);
  Block(2, 3, 10);
  EXPECT_EQ(Current(), "DOWN 2; ISOLATED 3");
}

TEST_F(DoctorIncidents, APartitionIsOneFinding) {
  Build(5);
  for (const std::uint64_t a : {1, 2, 3}) {
    for (const std::uint64_t b : {4, 5}) Cut(a, b, 10);
  }
  ASSERT_EQ(Current(), "PARTITION 1, 2, 3, 4 and 5");
  EXPECT_TRUE(Found()[0].description.ends_with("nodes 1, 2 and 3 | nodes 4 and 5"));
}

TEST_F(DoctorIncidents, ListsFaultsThatHaveEnded) {
  Cut(1, 3, 100, 80);
  Cut(2, 3, 100, 78);
  Set(2, 60, 40, "/syncs/mean_us", 60'000);
  Set(1, 30, 25, "/frozen", true);
  for (const std::uint64_t id : {1, 2, 3}) Set(id, 15, 0, "/term", 2);
  EXPECT_EQ(Current(), "");
  ASSERT_EQ(Ended(), "ELECTION; FROZEN; SLOW DISK 2; ISOLATED 3");
  for (const std::size_t i : {2, 3}) EXPECT_NEAR(Incidents()[i].duration.count(), 20'000, 3000);
  for (const std::size_t i : {0, 1, 2}) EXPECT_FALSE(Incidents()[i].at_least);
}

TEST_F(DoctorIncidents, TheLeaderMovesOnlyToAHealthyVoter) {
  Set(1, 10, 0, "/syncs/mean_us", 60'000);
  Block(1, 2, 10);
  ASSERT_EQ(Current(), "ONE-WAY 1 and 2; SLOW DISK 1");
  EXPECT_TRUE(Found()[1].advice.starts_with("run `quorate leader move 3`"));
  At(3, 0)["age_ms"] = 5000;
  EXPECT_TRUE(Found()[1].advice.starts_with("check the disk"));
}

TEST_F(DoctorIncidents, MembershipCommandsWaitForAQuorum) {
  Kill(1, 10);
  Kill(2, 10);
  Set(3, 9, 0, "/leader", 0);
  Findings findings = Found();
  EXPECT_EQ(Summary(findings), "NO LEADER; DOWN 1; DOWN 2");
  findings.push_back({.kind = Kind::kNeverStarted,
                      .description = "",
                      .advice = "run `quorate member remove 4`",
                      .nodes = {4},
                      .needs_quorum = true});
  CompleteAdvice(Histories(nodes_.begin(), nodes_.end()), findings);
  EXPECT_TRUE(findings.back().advice.starts_with("restore a majority first"));
}

TEST_F(DoctorIncidents, OneWitnessCannotTellWhichClockIsWrong) {
  Kill(3, 30);
  Link(1, 2, 0)["clock_us"] = 3e6;
  Link(2, 1, 0)["clock_us"] = -3e6;
  EXPECT_EQ(Current(), "DOWN 3; CLOCK 1 and 2");
  Link(2, 3, 0)["clock_us"] = 100;
  EXPECT_EQ(Current(), "DOWN 3; CLOCK 1");
  Link(2, 3, 0).erase("clock_us");
  for (int ago = 0; ago < kSeconds; ++ago) At(2, ago)["at_ms"] = (ago < 20 ? 3000 : 0) - ago * 1000;
  EXPECT_EQ(Current(), "DOWN 3; CLOCK 2");
}

TEST_F(DoctorIncidents, MalformedHistoriesDoNotThrow) {
  for (const Json& odd : {Json("text"), Json(-1e300), Json(1e300), Json::array({1, "x"}), Json()}) {
    for (const char* field : {"peers", "client", "large", "late_ms", "age_ms", "leader", "role"}) {
      At(1, 0)[field] = odd;
    }
    nodes_[1].document = {{"seconds", odd}, {"restarts", odd}, {"sampled_ms_ago", odd}};
    EXPECT_NO_THROW(Incidents());
  }
  EXPECT_TRUE(EndedIncidents({}).empty());
}

TEST_F(DoctorIncidents, ReportsCorruptionThatHasEndedEvenIfNoSampleSawIt) {
  Set(1, 30, 20, "/corruption", "bad block");
  Set(2, 0, 0, "/repaired", true);
  Set(3, 30, 0, "/corruption", "bad block");
  std::set<std::uint64_t> reported;
  for (const Incident& incident : EndedIncidents(Histories(nodes_.begin(), nodes_.end()))) {
    EXPECT_EQ(incident.kind, Kind::kDatabaseCorrupt);
    reported.insert(incident.nodes.begin(), incident.nodes.end());
  }
  EXPECT_EQ(reported, (std::set<std::uint64_t>{1, 2}));
}

}  // namespace
}  // namespace quorate::diagnosis::doctor_incidents_test
