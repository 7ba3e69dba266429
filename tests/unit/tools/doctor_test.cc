// Tests the rules of `quorate doctor` on synthetic node histories.
#include <gtest/gtest.h>

#include "src/diagnosis/diagnosis.h"
#include "tools/doctor/bundle.h"

namespace quorate::diagnosis::doctor_test {
namespace {

constexpr int kSeconds = 120;

// Three healthy nodes. Node 1 is the leader.
class Doctor : public ::testing::Test {
 protected:
  Doctor() {
    for (std::uint64_t id = 1; id <= 3; ++id) {
      NodeStatus status;
      status.id = id;
      status.role = id == 1 ? "leader" : "follower";
      status.member = "voter";
      views_.push_back({{id, "node:" + std::to_string(id), status}, {}, {}});
      Json& seconds = views_.back().document["seconds"] = Json::array();
      for (int i = 0; i < kSeconds; ++i) seconds.push_back(Second(id));
    }
  }

  static Json Second(std::uint64_t id) {
    Json second = {
        {"late_ms", 0},
        {"age_ms", 40},
        {"eventual_reads", 12},
        {"writes", {{"count", 2000}, {"mean_us", 3000}}},
        {"syncs", {{"count", 300}, {"mean_us", 900}, {"bytes", 400'000}}},
        {"client", {{"name", "app"}, {"count", 900}, {"of", 2000}}},
        {"key", {{"name", "k"}, {"count", 100}, {"of", 2000}}},
        {"instance", {{"name", "2yaj9 app"}, {"count", 900}, {"of", 2000}}},
        {"large", {{"name", "put app"}, {"count", 400'000}, {"of", 500'000}, {"requests", 9}}},
        {"peers", Json::array()}};
    for (std::uint64_t peer = 1; peer <= 3; ++peer) {
      if (peer == id) continue;
      second["peers"].push_back({{"id", peer},
                                 {"round_trip_us", 300},
                                 {"quickest_us", 250},
                                 {"lost_pings", 0},
                                 {"heard_ms", 20},
                                 {"clock_us", 150}});
    }
    return second;
  }

  // Changes the last `seconds` of a node's history.
  template <typename Change>
  void Alter(std::uint64_t id, int seconds, const Change& change) {
    Json& all = views_[id - 1].document["seconds"];
    for (std::size_t i = all.size() - static_cast<std::size_t>(seconds); i < all.size(); ++i) {
      change(all[i]);
    }
  }
  // Sets a field of a link at both ends, for the last `seconds`.
  void SetLink(std::uint64_t a, std::uint64_t b, int seconds, const char* field,
               const Json& value) {
    const auto set = [&](std::uint64_t from, std::uint64_t to) {
      Alter(from, seconds, [&](Json& second) {
        for (Json& peer : second["peers"]) {
          if (peer["id"] == to) peer[field] = value;
        }
      });
    };
    set(a, b);
    set(b, a);
  }

  // Clients send requests only to node 1.
  void OnlyNodeOneIsAsked() {
    for (const std::uint64_t id : {2, 3}) {
      Alter(id, kSeconds, [](Json& second) {
        second["client"] = second["instance"] = {{"name", ""}, {"count", 0}, {"of", 0}};
      });
    }
  }

  // Adds a client to the last `seconds` of node 1, with the given part of 20,000 requests.
  void AddBusyClient(int seconds, int requests) {
    OnlyNodeOneIsAsked();
    Alter(1, seconds, [requests](Json& second) {
      second["instance"] = {
          {"name", "9abcd app"}, {"from", "10.0.0.7"}, {"count", requests}, {"of", 20'000}};
      second["client"] = {{"name", "app"}, {"count", 20'000}, {"of", 20'000}};
      second["writes"]["mean_us"] = 9000;
    });
  }

  // "SLOW DISK, CLOCK"
  std::string Kinds() {
    std::string kinds;
    for (const Finding& finding : Found())
      kinds += (kinds.empty() ? "" : ", ") + std::string(DisplayName(finding.kind));
    return kinds;
  }
  Findings Found() { return Diagnose(Histories(views_.begin(), views_.end())); }

  std::vector<NodeDocument> views_;
};

TEST_F(Doctor, NamesTheReplicaThatDiffersFromBothOthers) {
  for (const std::uint64_t id : {1, 3}) {
    Alter(id, 1, [](Json& second) { second["differing_peers"] = Json::array({2U}); });
  }
  const Findings found = Diagnose(Histories(views_.begin(), views_.end()));
  ASSERT_EQ(found.size(), 1U);
  EXPECT_STREQ(DisplayName(found[0].kind), "REPLICA MISMATCH");
  EXPECT_EQ(found[0].nodes, std::set<std::uint64_t>{2});
}

TEST_F(Doctor, SaysWhatARepairIsDoing) {
  const auto described = [this](const char* step) {
    Alter(3, 1, [step](Json& second) {
      second["corruption"] = "bad block";
      second["apply_stopped"] = true;
      second["repair"] = {{"step", step}, {"needed_bytes", 20 << 20}, {"failure", "bad log"}};
    });
    return Found().at(0).description;
  };
  for (const auto& [step, text] :
       {std::pair("needs_space", "waiting for space: it needs about 20 MiB"),
        std::pair("needs_source", "waiting for a snapshot"), std::pair("fetching", "is fetching"),
        std::pair("replaying", "is replaying"), std::pair("retrying", "retried: bad log"),
        std::pair("of a later release", "has stopped applying")}) {
    EXPECT_NE(described(step).find(text), std::string::npos) << described(step);
  }
}

TEST_F(Doctor, AsksToStartOnlyMissingVotersForACorruptNode) {
  Alter(3, 1, [](Json& second) { second["corruption"] = "bad block"; });
  PeerStatus& peer = views_[2].report.status->peers.emplace_back();
  peer.id = 2;
  peer.connected = true;
  EXPECT_EQ(Found().at(0).description.find("appl"), std::string::npos);
  EXPECT_EQ(Found().at(0).advice.find("start"), std::string::npos);
  peer.connected = false;
  EXPECT_NE(Found().at(0).advice.find("start or reconnect node 2"), std::string::npos);
}

TEST_F(Doctor, HasNothingToSayOfAHealthyCluster) {
  EXPECT_EQ(Kinds(), "");
}

TEST_F(Doctor, NamesTheSlowDiskAndWhoShouldLeadInstead) {
  Alter(1, 10, [](Json& second) { second["syncs"]["mean_us"] = 60'900; });
  const Findings found = Found();
  ASSERT_EQ(Kinds(), "SLOW DISK");
  EXPECT_NE(
      found[0].description.find("node 1 (leader): fsync takes 60.9 ms, 0.9 ms on nodes 2 and 3"),
      std::string::npos)
      << found[0].description;
  EXPECT_NE(found[0].advice.find("quorate leader move 2"), std::string::npos);
}

TEST_F(Doctor, OneSlowSecondIsNoSlowDisk) {
  Alter(1, 3, [](Json& second) { second["syncs"]["mean_us"] = 900'000; });
  EXPECT_EQ(Kinds(), "");
}

TEST_F(Doctor, DisksThatAreAllSlowAreSlowerThanTheyWere) {
  for (const std::uint64_t id : {1, 2, 3}) {
    Alter(id, 20, [](Json& second) { second["syncs"]["mean_us"] = 40'000; });
  }
  EXPECT_EQ(Kinds(), "SLOW DISK, SLOW DISK, SLOW DISK");
}

TEST_F(Doctor, DisksThatHaveMoreToWriteAreNotSlow) {
  for (const std::uint64_t id : {1, 2, 3}) {
    Alter(id, 20, [](Json& second) {
      second["syncs"] = {{"count", 100}, {"mean_us", 40'000}, {"bytes", 36'000'000}};
    });
  }
  EXPECT_EQ(Kinds(), "");
}

TEST_F(Doctor, ADiskIsStuckOnceNothingGetsThere) {
  views_[1].report.status->disk.stuck = true;
  EXPECT_EQ(Kinds(), "");
  Alter(2, 4, [](Json& second) { second["syncs"] = {{"count", 0}}; });
  EXPECT_EQ(Kinds(), "DISK STUCK");
}

TEST_F(Doctor, AnElectionIsNoOutage) {
  views_[0].report.status->role = "follower";
  Alter(2, 10, [](Json& second) { second["leader"] = 1; });
  EXPECT_EQ(Kinds(), "");
  Alter(2, 5, [](Json& second) { second["leader"] = 0; });
  EXPECT_EQ(Kinds(), "NO LEADER");
}

TEST_F(Doctor, ANodeThatCatchesUpIsNotSlow) {
  const auto behind = [](Json& second) {
    second["syncs"] = {{"count", 10}, {"mean_us", 90'000}, {"bytes", 40'000'000}};
    second["age_ms"] = 6000;
  };
  Alter(3, 25, behind);
  SetLink(1, 3, kSeconds, "quickest_us", 130'000);
  EXPECT_EQ(Kinds(), "STALE");
  Json& seconds = views_[2].document["seconds"];
  seconds.erase(seconds.begin(), seconds.end() - 10);
  EXPECT_EQ(Kinds(), "") << "it has just been started";
}

TEST_F(Doctor, TellsASlowLinkFromOneThatIsLong) {
  SetLink(1, 3, 15, "quickest_us", 61'000);
  EXPECT_EQ(Kinds(), "SLOW LINK");
  SetLink(1, 3, kSeconds, "quickest_us", 61'000);  // another continent
  EXPECT_EQ(Kinds(), "");
}

TEST_F(Doctor, ABusyNodeIsNoSlowLink) {
  SetLink(1, 3, 15, "round_trip_us", 31'000);
  EXPECT_EQ(Kinds(), "");
}

TEST_F(Doctor, TellsACutFromAOneWayLink) {
  SetLink(1, 3, 5, "heard_ms", 9000);
  EXPECT_EQ(Kinds(), "NO LINK");
  Alter(1, 5, [](Json& second) { second["peers"][1]["heard_ms"] = 30; });
  const Findings found = Found();
  ASSERT_EQ(Kinds(), "ONE-WAY");
  EXPECT_NE(found[0].description.find("node 3 has not heard from leader 1"), std::string::npos);
}

TEST_F(Doctor, WhoIsRefusedConnectionsHasAOneWayLinkToo) {
  Alter(1, 10, [](Json& second) { second["peers"][1]["connected"] = false; });
  const Findings found = Found();
  ASSERT_EQ(Kinds(), "ONE-WAY");
  EXPECT_NE(found[0].description.find("leader 1 cannot connect to node 3, but connections in"),
            std::string::npos);
}

TEST_F(Doctor, ALossyLinkLosesPingsMoreThanOnce) {
  SetLink(1, 2, 20, "lost_pings", 4);  // all at once, as after a restart
  EXPECT_EQ(Kinds(), "");
  SetLink(1, 2, 8, "lost_pings", 5);
  EXPECT_EQ(Kinds(), "LOSSY LINK");
}

TEST_F(Doctor, ALossyLinkLosesSomePingsAndNotAll) {
  const auto lose = [this](int each) {
    int pings = 0;
    Alter(1, kSeconds, [&](Json& second) {
      pings += 4;
      second["peers"][0]["pings"] = pings;
      second["peers"][0]["lost_pings"] = std::max(pings - 4 * (kSeconds - 20), 0) / 4 * each;
    });
  };
  lose(4);
  EXPECT_EQ(Kinds(), "") << "an outage";
  lose(1);
  const Findings found = Found();
  ASSERT_EQ(Kinds(), "LOSSY LINK");
  EXPECT_NE(found[0].description.find("1 - 2: 20 of "), std::string::npos) << found[0].description;
}

TEST_F(Doctor, LargeValuesThatWereAlwaysThereAreNoNews) {
  Alter(1, kSeconds, [](Json& second) {
    second["large"] = {
        {"name", "put app"}, {"count", 20'971'520}, {"of", 21'000'000}, {"requests", 20}};
  });
  EXPECT_EQ(Kinds(), "");
}

TEST_F(Doctor, NamesLargeValuesBesideManySmallOnes) {
  Alter(1, 10, [](Json& second) {
    second["large"] = {
        {"name", "put my images"}, {"count", 20'971'520}, {"of", 21'000'000}, {"requests", 20}};
  });
  const Findings found = Found();
  ASSERT_EQ(Kinds(), "LARGE VALUES");
  EXPECT_NE(found[0].description.find("client \"my images\": 20M/s by put, 1.0M per request"),
            std::string::npos)
      << found[0].description;
}

TEST_F(Doctor, NamesAHugeScanHoweverSlowItIs) {
  Alter(1, 10, [](Json& second) {
    second["large"] = {
        {"name", "scan report"}, {"count", 1'800'000}, {"of", 1'800'000}, {"requests", 3}};
  });
  const Findings found = Found();
  ASSERT_EQ(Kinds(), "HUGE SCAN");
  EXPECT_NE(found[0].description.find("client \"report\": 3 pages/s by scan, "), std::string::npos)
      << found[0].description;
}

TEST_F(Doctor, NamesWhoCrowdsOutTheOthers) {
  AddBusyClient(10, 19'800);
  const Findings found = Found();
  ASSERT_EQ(Kinds(), "HOT CLIENT");
  EXPECT_EQ(found[0].description,
            "\"app\": 19,800 of 20,000 requests/s; writes take 9.0 ms, 3.0 ms before this load "
            "started; it runs on "
            "10.0.0.7, and its request ids begin with 9abcd");
}

TEST_F(Doctor, WhoWasAlwaysThereCrowdsNobodyOut) {
  AddBusyClient(kSeconds, 19'800);
  EXPECT_EQ(Kinds(), "");
}

TEST_F(Doctor, OneOfSeveralEqualClientsIsNobodysTrouble) {
  AddBusyClient(10, 11'000);
  EXPECT_EQ(Kinds(), "");
}

TEST_F(Doctor, OneClientWithMuchToDoIsNobodysTrouble) {
  AddBusyClient(10, 19'995);
  EXPECT_EQ(Kinds(), "");
}

TEST_F(Doctor, WhoFollowsAnotherClientDoesNotCrowdItOut) {
  AddBusyClient(8, 19'995);
  EXPECT_EQ(Kinds(), "");
  Alter(1, 2, [](Json& second) { second["instance"]["count"] = 16'000; });
  EXPECT_EQ(Kinds(), "") << "nor does it who is followed";
}

TEST_F(Doctor, NamesTheClockThatNobodyAgreesWith) {
  SetLink(1, 3, 5, "clock_us", 37'000'000);
  SetLink(2, 3, 5, "clock_us", 37'000'000);
  EXPECT_EQ(Kinds(), "CLOCK");
}

TEST_F(Doctor, NamesContentionOnlyIfManyWritersKeepLosing) {
  const auto lose = [&](int seconds, const char* key, int conflicts, int writers) {
    Alter(1, seconds, [&](Json& second) {
      second["conflicts"] = {
          {"key", key}, {"count", conflicts}, {"of", conflicts}, {"writers", writers}};
    });
  };
  lose(kSeconds, "loop", 9'000, 8);
  EXPECT_EQ(Kinds(), "");
  lose(1, "start", 60, 30);
  EXPECT_EQ(Kinds(), "");
  lose(4, "ho\nt", 400, 24);
  lose(1, "other", 500, 12);
  ASSERT_EQ(Kinds(), "CONTENTION");
  EXPECT_EQ(Found()[0].description,
            "\"ho\\nt\": 24 or more writers compete, and lost 1,700 conflicts within 10 seconds");
}

TEST_F(Doctor, NamesAHotKey) {
  const auto ask = [](Json& second) {
    second["client"] = {{"name", "batch-7"}, {"count", 17'012}, {"of", 17'162}};
    second["key"] = {{"name", "coun\nter"}, {"count", 17'012}, {"of", 17'162}};
  };
  Alter(1, 10, ask);
  Findings found = Found();
  ASSERT_EQ(Kinds(), "HOT KEY");
  EXPECT_EQ(found[0].description.find("\"coun\\nter\": 17,012 of "), 0) << "text stays text";
  Alter(1, 10, [](Json& second) {
    second["instance"] = {{"name", "9abcd batch-7"}, {"count", 17'012}, {"of", 17'162}};
  });
  found = Found();
  ASSERT_EQ(Kinds(), "HOT CLIENT");
  EXPECT_EQ(found[0].description.find("\"batch-7\": 17,012 of "), 0) << found[0].description;
  EXPECT_NE(found[0].description.find("key \"coun\\nter\""), std::string::npos)
      << found[0].description;
}

TEST_F(Doctor, OldDataIsPartOfWhatCausesIt) {
  Alter(3, 10, [](Json& second) { second["age_ms"] = 7400; });
  EXPECT_EQ(Kinds(), "STALE");
  Alter(3, 2, [](Json& second) { second["late_ms"] = 7000; });
  const Findings found = Found();
  ASSERT_EQ(Kinds(), "STOOD STILL");
  EXPECT_NE(found[0].description.find("data 7.4 s old, 12 eventual reads/s are affected"),
            std::string::npos);
}

TEST_F(Doctor, LeadersThatChangeAreNewsUnlessNodesWereRestarted) {
  Alter(2, 40, [](Json& second) { second["leader_changes"] = 1; });
  EXPECT_EQ(Kinds(), "UNREST");
  Json& seconds = views_[2].document["seconds"];
  seconds.erase(seconds.begin(), seconds.end() - 30);
  EXPECT_EQ(Kinds(), "");
}

TEST_F(Doctor, AFreezeDoesNotExplainLeaderChanges) {
  for (NodeDocument& node : views_) node.report.status->frozen = true;
  Alter(2, 40, [](Json& second) { second["leader_changes"] = 1; });
  EXPECT_EQ(Kinds(), "FROZEN, UNREST");
}

TEST_F(Doctor, LeadersThatChangedUnderLargeRequestsAreExplainedWhenThoseHaveGone) {
  Alter(1, 30, [](Json& second) { second["leader_changes"] = 1; });
  const auto write = [](double bytes) {
    return [bytes](Json& second) { second["large"]["count"] = bytes; };
  };
  Alter(2, 30, write(20e6));
  Alter(2, 10, write(0));
  EXPECT_EQ(Kinds(), "");
  Alter(2, kSeconds, write(20e6));  // the same as the baseline
  EXPECT_EQ(Kinds(), "UNREST");
}

TEST_F(Doctor, NamesWhoIsDown) {
  Error error;
  error.code = ErrorCode::kCannotConnect;
  error.detail = "Connection refused";
  views_[2].report.status = std::unexpected(error);
  views_[2].document = nullptr;
  EXPECT_EQ(Kinds(), "DOWN");
}

TEST(Bundle, HasNoKeys) {
  EXPECT_EQ(tools::doctor::RedactKeys("slow request key=secret took_ms=3\n"),
            "slow request key=(removed) took_ms=3\n");
  EXPECT_EQ(tools::doctor::RedactKeys("a key=\"se\\\"cret x\" b"), "a key=(removed) b");
  EXPECT_EQ(tools::doctor::RedactKeys("{\"key\":\"se\\\"cret\",\"took_ms\":3}"),
            "{\"key\":\"(removed)\",\"took_ms\":3}");
}

}  // namespace
}  // namespace quorate::diagnosis::doctor_test
