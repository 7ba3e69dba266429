// Tests the rules of `quorate doctor` for zones, priorities and wide-area links.
#include <gtest/gtest.h>

#include "src/diagnosis/diagnosis.h"

namespace quorate::diagnosis::doctor_zones_test {
namespace {

class DoctorZones : public ::testing::Test {
 protected:
  // A healthy cluster with one node in region A, B or C for each letter. Node 1 is the leader.
  void Build(const std::string& regions, bool labelled, int seconds = 120) {
    nodes_.clear();
    for (std::uint64_t id = 1; id <= regions.size(); ++id) {
      NodeStatus node;
      node.id = id;
      node.role = id == 1 ? "leader" : "follower";
      node.member = "voter";
      node.zone = labelled ? regions.substr(id - 1, 1) : "";
      Json second = {{"age_ms", 170}, {"peers", Json::array()}};
      for (std::uint64_t peer = 1; peer <= regions.size(); ++peer) {
        if (peer == id) continue;
        PeerStatus& known = node.peers.emplace_back();
        known.id = peer;
        known.member = "voter";
        second["peers"].push_back(
            {{"id", peer}, {"quickest_us", RoundTripUs(regions[id - 1], regions[peer - 1])}});
      }
      nodes_.push_back({{id, "node", node}, {}, {}});
      for (int i = 0; i < seconds; ++i) nodes_.back().document["seconds"].push_back(second);
    }
  }

  static int RoundTripUs(char a, char b) {
    if (a == b) return 500;
    if (a != 'A' && b != 'A') return 140'000;
    return a == 'B' || b == 'B' ? 65'000 : 80'000;
  }

  void SetRoundTrip(std::uint64_t a, std::uint64_t b, std::size_t last_seconds, int micros) {
    for (const auto& [from, to] : {std::pair(a, b), std::pair(b, a)}) {
      Json& seconds = nodes_[from - 1].document["seconds"];
      for (std::size_t i = seconds.size() - last_seconds; i < seconds.size(); ++i) {
        seconds[i]["peers"][to - (to > from ? 2 : 1)]["quickest_us"] = micros;
      }
    }
  }

  NodeStatus& status(std::uint64_t id) { return *nodes_[id - 1].report.status; }

  std::string Report() {
    std::string text;
    for (const Finding& finding : Diagnose(Histories(nodes_.begin(), nodes_.end()))) {
      text += std::string(DisplayName(finding.kind)) + " " + finding.description + "\n";
    }
    return text;
  }

  std::vector<NodeDocument> nodes_;
};

TEST_F(DoctorZones, DistanceIsHealthyWithOrWithoutLabels) {
  for (const char* regions : {"ABC", "AABBC"}) {
    for (const bool labelled : {false, true}) {
      for (const int seconds : {20, 61, 120}) {
        Build(regions, labelled, seconds);
        EXPECT_EQ(Report(), "") << regions << " " << labelled << " " << seconds;
      }
    }
  }
}

TEST_F(DoctorZones, ReportsAGlobalWaitThatIsTooShortForAMember) {
  using std::chrono::milliseconds;
  Build("ABC", /*labelled=*/true);
  for (const std::uint64_t id : {1U, 2U, 3U}) {
    status(id).ready = true;
    status(id).uptime = std::chrono::hours(1);
    status(id).local_bound = milliseconds(id == 3 ? 170 : 95);
  }
  EXPECT_EQ(Report(), "") << "there is no global prefix";
  for (const std::uint64_t id : {1U, 2U, 3U}) status(id).global_wait = milliseconds(250);
  EXPECT_EQ(Report(), "");
  for (const std::uint64_t id : {1U, 2U, 3U}) status(id).global_wait = milliseconds(100);
  EXPECT_TRUE(Report().starts_with("GLOBAL WAIT node 3 ")) << Report();
}

TEST_F(DoctorZones, ComparesLinksWithinZones) {
  Build("AABBC", /*labelled=*/true);
  SetRoundTrip(3, 4, 120, 30'000);
  EXPECT_TRUE(Report().starts_with("SLOW LINK 3 - 4: round trip 30.0 ms, 0.5 ms")) << Report();
}

TEST_F(DoctorZones, ComparesLinksBetweenTheSameZones) {
  Build("AABBC", /*labelled=*/true);
  SetRoundTrip(2, 3, 120, 140'000);
  EXPECT_TRUE(Report().starts_with("SLOW LINK 2 - 3: round trip 140.0 ms, 65.0 ms")) << Report();
}

TEST_F(DoctorZones, ComparesALongLinkWithItsPast) {
  Build("ABC", /*labelled=*/false, 40);
  SetRoundTrip(1, 2, 10, 95'000);
  EXPECT_EQ(Report(), "");
  SetRoundTrip(1, 2, 10, 200'000);
  EXPECT_TRUE(Report().starts_with("SLOW LINK 1 - 2: round trip 200.0 ms, 65.0 ms")) << Report();
}

TEST_F(DoctorZones, WarnsOfAMajorityInOneOfSeveralZones) {
  Build("AAA", /*labelled=*/true);
  EXPECT_EQ(Report(), "");
  Build("AABBC", /*labelled=*/true);
  status(3).member = status(4).member = "learner";
  EXPECT_TRUE(Report().starts_with("ZONE MAJORITY zone A holds 2 of 3 voters (1 and 2)"))
      << Report();
}

TEST_F(DoctorZones, SaysWhyThePreferredNodeDoesNotLead) {
  Build("ABC", /*labelled=*/true);
  status(3).leader_priority = 10;
  status(1).peers[1].not_leader_reason = "its disk is stalled";
  EXPECT_EQ(Report(),
            "LEADER PRIORITY node 3 has the highest priority (10), but node 1 leads: its disk is "
            "stalled\n");
  status(3).member = "learner";
  EXPECT_EQ(Report(), "");
  status(3).member = "voter";
  status(1).leader_priority = 10;
  EXPECT_EQ(Report(), "");
}

}  // namespace
}  // namespace quorate::diagnosis::doctor_zones_test
