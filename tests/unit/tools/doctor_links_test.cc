// Tests the rules for lossy, full and stalled links on synthetic node histories.
#include <gtest/gtest.h>

#include <cmath>

#include "src/diagnosis/incidents.h"

namespace quorate::diagnosis::doctor_links_test {
namespace {

constexpr int kSeconds = 150;

// In seconds before the present.
struct Span {
  int began = kSeconds;
  int ended = 0;
};

struct Direction {
  std::uint64_t from;
  std::uint64_t to;
};
constexpr Direction kDirections[] = {{1, 2}, {2, 1}, {1, 3}, {3, 1}, {2, 3}, {3, 2}};

// Three idle nodes that are 10 ms apart. Node 1 is the leader.
class DoctorLinks : public ::testing::Test {
 protected:
  DoctorLinks() {
    for (std::uint64_t id = 1; id <= 3; ++id) {
      NodeStatus status;
      status.id = id;
      status.member = "voter";
      nodes_.push_back({{id, "node:" + std::to_string(id), status}, {}, {}});
      Json sample = {{"age_ms", 40}};
      for (const Direction link : kDirections) {
        if (link.from == id) sample["peers"].push_back({{"id", link.to}, {"heard_ms", 20}});
      }
      nodes_.back().document["seconds"] = Json::array_t(kSeconds, sample);
    }
    Elect(1, kSeconds);
    SetDistance(10'000);
    for (const Direction link : kDirections) {
      Count(link, {}, "sent_packets", link.from == 1 || link.to == 1 ? 40 : 4);
      Count(link, {}, "resent_packets", 0);
      Count(link, {}, "delivered_bytes", 2000);
    }
  }

  Json& SampleOf(std::uint64_t id, int ago) {
    return nodes_[id - 1].document["seconds"][static_cast<std::size_t>(kSeconds - 1 - ago)];
  }
  Json& StatsOf(Direction link, int ago) {
    Json& peers = SampleOf(link.from, ago)["peers"];
    return peers[0]["id"] == link.to ? peers[0] : peers[1];
  }
  void Set(Direction link, Span span, const char* field, double value) {
    for (int ago = span.ended; ago < span.began; ++ago) StatsOf(link, ago)[field] = value;
  }
  // Raises a cumulative counter during `span`.
  void Count(Direction link, Span span, const char* field, double per_second) {
    for (int ago = 0; ago < span.began; ++ago) {
      const double added = std::floor(per_second * (span.began - std::max(ago, span.ended)));
      Json& stats = StatsOf(link, ago);
      stats[field] = stats.value(field, 0.0) + added;
    }
  }
  void SetDistance(double round_trip_us, Span span = {}) {
    for (const Direction link : kDirections) {
      Set(link, span, "quickest_us", round_trip_us);
      Set(link, span, "round_trip_us", round_trip_us + 100);
    }
  }
  void Elect(std::uint64_t leader, int since) {
    ++term_;
    for (NodeDocument& node : nodes_) {
      node.report.status->role = node.report.id == leader ? "leader" : "follower";
      for (int ago = 0; ago < since; ++ago) {
        SampleOf(node.report.id, ago).update({{"leader", leader}, {"term", term_}});
      }
    }
  }
  void Transfer(Direction link, Span span, double mbit, double queued_bytes, double round_trip_us) {
    Count(link, span, "delivered_bytes", mbit * 1e6 / 8);
    Set(link, span, "queued_bytes", queued_bytes);
    Set(link, span, "transfer_round_trip_us", round_trip_us);
  }
  void Stall(Direction link, Span span) {
    Set(link, span, "queued_bytes", 1e6);
    for (int ago = span.ended; ago < span.began; ++ago) {
      StatsOf(link, ago)["stalled_ms"] = 1000 * (span.began - ago);
    }
  }

  Histories All() const { return Histories(nodes_.begin(), nodes_.end()); }
  std::string Kinds() const {
    std::string kinds;
    for (const Finding& finding : Diagnose(All())) {
      kinds += (kinds.empty() ? "" : ", ") + std::string(DisplayName(finding.kind));
    }
    return kinds;
  }
  ::testing::AssertionResult Says(const std::string& part) const {
    std::string text;
    for (const Finding& finding : Diagnose(All())) text += finding.description + finding.advice;
    return ::testing::AssertionResult(text.find(part) != std::string::npos) << text;
  }

  std::vector<NodeDocument> nodes_;
  int term_ = 0;
};

TEST_F(DoctorLinks, LossIsFoundAtAnyDistance) {
  EXPECT_EQ(Kinds(), "");
  Count({1, 2}, {40}, "resent_packets", 2);
  Count({2, 1}, {40}, "resent_packets", 2);
  for (const double round_trip_us : {100, 10'000, 300'000}) {
    SetDistance(round_trip_us);
    EXPECT_EQ(Kinds(), "LOSSY LINK");
    EXPECT_TRUE(Says("1 - 2: TCP retransmitted 5.0% of the packets (120 of 2400)"));
  }
}

TEST_F(DoctorLinks, LossOnAllLinksIsFound) {
  for (const Direction link : kDirections) Count(link, {40}, "resent_packets", 0.4);
  for (const char* link : {"1 - 2: TCP", "1 - 3: TCP", "2 - 3: TCP"}) EXPECT_TRUE(Says(link));
}

TEST_F(DoctorLinks, AQuietLinkIsJudgedOverALongerPeriod) {
  Count({2, 3}, {}, "resent_packets", 0.07);
  EXPECT_EQ(Kinds(), "LOSSY LINK");
  EXPECT_TRUE(Says("in the last 120 seconds"));
}

TEST_F(DoctorLinks, ATinyShareIsTolerated) {
  Count({1, 2}, {}, "sent_packets", 5000);
  Count({1, 2}, {}, "resent_packets", 2);
  EXPECT_EQ(Kinds(), "");
}

TEST_F(DoctorLinks, SpuriousRetransmissionsAreNotLoss) {
  Count({1, 2}, {41, 1}, "resent_packets", 0.5);
  EXPECT_EQ(Kinds(), "LOSSY LINK");
  Count({1, 2}, {40, 0}, "spurious_packets", 0.5);
  EXPECT_EQ(Kinds(), "");
}

TEST_F(DoctorLinks, OutagesAreNotLoss) {
  Count({1, 2}, {5, 3}, "resent_packets", 20);  // too short to be seen as silence
  Count({1, 2}, {25, 12}, "resent_packets", 2);
  EXPECT_EQ(Kinds(), "LOSSY LINK");
  Set({2, 1}, {24, 13}, "heard_ms", 1500);
  EXPECT_EQ(Kinds(), "");
}

TEST_F(DoctorLinks, ARestartIsNotLoss) {
  Count({1, 2}, {25, 12}, "resent_packets", 2);
  Set({1, 2}, {24, 12}, "heard_ms", 1500);
  Json& samples = nodes_[1].document["seconds"];
  samples.erase(samples.begin(), samples.end() - 12);
  EXPECT_EQ(Kinds(), "");
}

TEST_F(DoctorLinks, AFullLinkIsNeitherLossyNorSlow) {
  Transfer({1, 2}, {40}, 10, 4e6, 900'000);
  for (const Direction link : {Direction{1, 2}, {2, 1}}) Set(link, {30}, "quickest_us", 600'000);
  Count({1, 2}, {40}, "resent_packets", 2);
  Count({1, 3}, {40}, "resent_packets", 2);  // it shares the network card
  EXPECT_EQ(Kinds(), "FULL LINK");
  EXPECT_TRUE(Says("1 -> 2 carries 10.0 Mbit/s, and data waits 3.2 s"));
  EXPECT_FALSE(Says("--election-timeout"));
}

TEST_F(DoctorLinks, ALinkBehindAProxyCanBeFull) {
  Transfer({1, 2}, {10}, 8, 4e6, 50);
  EXPECT_EQ(Kinds(), "FULL LINK");
}

TEST_F(DoctorLinks, ALossyLinkUnderLoadIsNotFull) {
  Transfer({1, 2}, {40}, 8, 4e6, 10'500);
  Count({1, 2}, {40}, "resent_packets", 2);
  EXPECT_EQ(Kinds(), "LOSSY LINK");
  EXPECT_TRUE(Says("carries only 8.0 Mbit/s"));
}

TEST_F(DoctorLinks, JitterDoesNotHideLoss) {
  SetDistance(50'000);
  for (const Direction link : kDirections) Set(link, {}, "round_trip_us", 70'000);
  Transfer({1, 2}, {}, 8, 70'000, 72'000);  // all of it is in flight
  Transfer({1, 3}, {125}, 2, 4e6, 72'000);
  Count({1, 3}, {40}, "resent_packets", 2);
  EXPECT_EQ(Kinds(), "LOSSY LINK");
}

TEST_F(DoctorLinks, TheStartOfLossIsNoIncidentOfItsOwn) {
  Transfer({1, 2}, {40}, 8, 4e6, 10'500);
  Count({1, 2}, {40}, "resent_packets", 0.4);
  EXPECT_EQ(Kinds(), "LOSSY LINK");
  EXPECT_TRUE(EndedIncidents(All()).empty());
}

TEST_F(DoctorLinks, ABurstOrAFastTransferDoesNotFillALink) {
  Transfer({1, 2}, {4}, 10, 4e6, 60'000);
  Transfer({1, 3}, {40}, 900, 4e6, 20'000);
  EXPECT_EQ(Kinds(), "");
}

TEST_F(DoctorLinks, BytesInFlightAreNotABacklog) {
  SetDistance(140'000);
  Transfer({1, 2}, {40}, 100, 2e6, 160'000);
  Transfer({1, 3}, {40}, 8, 1e6, 140'000);  // one large write just before each sample
  EXPECT_EQ(Kinds(), "");
}

TEST_F(DoctorLinks, AnElectionDuringABacklogCallsForALongerTimeout) {
  Elect(2, 20);
  Transfer({2, 3}, {19}, 10, 4e6, 900'000);
  EXPECT_EQ(Kinds(), "FULL LINK");
  EXPECT_FALSE(Says("--election-timeout")) << "a catch-up after an election";
  Transfer({1, 3}, {30, 20}, 10, 4e6, 900'000);
  EXPECT_TRUE(Says("longer --election-timeout"));
}

TEST_F(DoctorLinks, AStallNamesItsStageAndLink) {
  Stall({1, 3}, {1});
  EXPECT_EQ(Kinds(), "");
  Stall({1, 3}, {12});
  EXPECT_EQ(Kinds(), "REPLICATION STALLED");
  EXPECT_TRUE(Says("1 -> 3: entries made no progress for 12 s in the stage `quorum`"));
  EXPECT_TRUE(Says("MTU"));
}

TEST_F(DoctorLinks, AStallStaysAFindingAfterTheLeaderGaveWay) {
  Stall({1, 2}, {25, 20});
  Stall({1, 3}, {25, 20});
  EXPECT_EQ(Kinds(), "") << "the links recovered";
  Elect(2, 20);
  EXPECT_EQ(Kinds(), "REPLICATION STALLED");
  EXPECT_TRUE(Says("1 -> 2, 1 -> 3"));
  EXPECT_TRUE(Says("node 1 gave up the leadership 20 s ago"));
}

TEST_F(DoctorLinks, AShortStallCountsOnlyIfTheLeaderGaveWayBecauseOfIt) {
  Stall({1, 2}, {21, 20});
  Elect(2, 20);
  EXPECT_EQ(Kinds(), "");
  for (int ago = 0; ago < 20; ++ago) SampleOf(1, ago)["gave_way"] = 1;
  EXPECT_EQ(Kinds(), "REPLICATION STALLED");
  EXPECT_TRUE(Says("1 -> 2"));
}

TEST_F(DoctorLinks, AFollowersDiskIsNotBlamedOnItsLink) {
  Stall({1, 2}, {10});
  for (int ago = 0; ago < 10; ++ago) SampleOf(2, ago)["disk_full"] = true;
  nodes_[1].report.status->disk.full = true;
  EXPECT_EQ(Kinds(), "DISK FULL");
}

TEST_F(DoctorLinks, EndedFaultsBecomeIncidents) {
  Stall({1, 2}, {130, 120});
  Transfer({1, 2}, {110, 80}, 10, 4e6, 60'000);
  Count({1, 3}, {70, 40}, "resent_packets", 2);
  EXPECT_EQ(Kinds(), "");
  const std::vector<Incident> incidents = EndedIncidents(All());
  ASSERT_EQ(incidents.size(), 3U);
  EXPECT_EQ(incidents[0].kind, Kind::kLossyLink);
  EXPECT_EQ(incidents[1].description, "1 -> 2 was full at 10.0 Mbit/s");
  EXPECT_NEAR(incidents[1].ended_ago.count(), 80'000, 5000);
  EXPECT_NEAR(incidents[1].duration.count(), 30'000, 5000);
  EXPECT_EQ(incidents[2].kind, Kind::kReplicationStalled);
  EXPECT_EQ(incidents[2].duration.count(), 10'000);
}

}  // namespace
}  // namespace quorate::diagnosis::doctor_links_test
