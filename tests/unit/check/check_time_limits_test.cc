// Tests the time limits for reads beside a sick follower, and for writes beside a stalled leader.
#include <string>

#include "tests/unit/check/history_builder.h"

namespace quorate::check::check_time_limits_test {
namespace {

constexpr Time kMs = 1'000;
constexpr Time kSecond = 1'000 * kMs;
constexpr Time kEnd = 40 * kSecond;
constexpr const char* kSimulated = R"(,"jitter_us":20000)";
constexpr const char* kRaces = R"(,"races":true)";

// Node 1 leads, and every node reports that it has applied everything.
class Cluster : public HistoryBuilder {
 public:
  explicit Cluster(const std::string& header = kSimulated) : HistoryBuilder("register", header) {
    Write(0, 0, 1, 1);
    for (Time at = 100 * kMs; at < kEnd; at += 200 * kMs) {
      for (int node = 1; node <= 3; ++node) {
        Line(R"({"sample":)" + std::to_string(node) + R"(,"at":)" + std::to_string(at) +
             R"(,"leader":1,"applied":1000})");
      }
    }
  }

  Cluster& Fault(const std::string& name, const std::string& nodes, int first, int last) {
    Line(R"({"fault":")" + name + R"(","nodes":[)" + nodes + R"(],"at":)" +
         std::to_string(first * kSecond) + R"(,"until":)" + std::to_string(last * kSecond) + "}");
    return *this;
  }
  Cluster& PauseNode3() { return Fault("pause-follower", "3", 20, 24); }

  // These reads begin at 21 s.
  Cluster& Reads(int count, Time took, const std::string& more = kRaces) {
    for (int i = 0; i < count; ++i) {
      Read("eventual", 21 * kSecond, 21 * kSecond + took, "1", 1, 1, more);
    }
    return *this;
  }

  // Ten writes begin per second. They time out from 21 s on, and then one succeeds.
  Cluster& PauseWrites(Time pause, const std::string& more = "") {
    const Time until = 21 * kSecond + pause;
    int value = 1;
    for (Time at = 21 * kSecond; at < until; at += 100 * kMs) {
      Op("write", at, at + kSecond, "fail",
         R"(,"error":{"code":"DEADLINE","class":"not_executed"},"value":)" +
             std::to_string(++value) + more);
    }
    Write(until, until, ++value, 2);
    return *this;
  }
};

void ExpectSlowReads(const HistoryBuilder& lines, const std::string& words = "") {
  ExpectViolation(lines, "slow-reads", words);
}

void ExpectLateFailover(const HistoryBuilder& lines, const std::string& words = "") {
  ExpectViolation(lines, "failover", words);
}

TEST(SlowReads, AFewMayBeLateButNoneVeryLate) {
  ExpectValid(Cluster().PauseNode3().Reads(100, 60 * kMs).Reads(3, 200 * kMs));
  ExpectSlowReads(Cluster().PauseNode3().Reads(1000, kMs).Reads(4, 61 * kMs), "4 of 1004");
  ExpectSlowReads(Cluster().PauseNode3().Reads(1, 201 * kMs), "during pause-follower of node 3");
}

TEST(SlowReads, TheLimitsFollowFromTheRoundTripAndTheJitter) {
  const std::string regions = std::string(kSimulated) + R"(,"round_trip_us":100000)";
  ExpectValid(Cluster(regions).PauseNode3().Reads(4, 760 * kMs));
  ExpectSlowReads(Cluster(regions).PauseNode3().Reads(4, 761 * kMs));
  ExpectValid(Cluster(R"(,"jitter_us":50000)").PauseNode3().Reads(4, 120 * kMs));
  ExpectValid(Cluster("").PauseNode3().Reads(4, kSecond));
}

TEST(SlowReads, ALongTestToleratesMoreLateReads) {
  ExpectValid(Cluster().PauseNode3().Reads(2000, kMs).Reads(6, 61 * kMs));
  ExpectSlowReads(Cluster().PauseNode3().Reads(2000, kMs).Reads(7, 61 * kMs));
}

TEST(SlowReads, OnlyRegionsExcuseALeaderChange) {
  const auto after_change = [](const std::string& header) {
    Cluster cluster = Cluster(kSimulated + header).PauseNode3().Reads(1, kSecond);
    cluster.Line(R"({"sample":2,"at":0,"leader":2,"applied":1})");
    return cluster;
  };
  ExpectValid(after_change(R"(,"round_trip_us":1000)"));
  ExpectSlowReads(after_change(""));
}

TEST(SlowReads, AReadThatTimesOutIsLate) {
  ExpectSlowReads(Cluster().PauseNode3().Op(
      "read", 21 * kSecond, 22 * kSecond, "fail",
      R"(,"level":"session","races":true,"error":{"code":"DEADLINE","class":"not_executed"})"));
}

TEST(SlowReads, ReadsThatCannotRaceAreExempt) {
  ExpectValid(Cluster().PauseNode3().Reads(4, kSecond, ""));
}

TEST(SlowReads, APortIsJudgedUnlessMoreThanItsDiskHasBeenSick) {
  const std::string at_node3 = std::string(kRaces) + R"(,"port":"http","node":3)";
  const auto hung = [&] {
    return Cluster().Fault("hang-follower", "3", 20, 24).Reads(1, kSecond, at_node3);
  };
  ExpectSlowReads(hung(), "through the HTTP port");
  ExpectValid(hung().Fault("lag-follower", "3", 2, 4));
  ExpectSlowReads(hung().Fault("lag-follower", "2", 2, 4));
  ExpectValid(Cluster().PauseNode3().Reads(1, kSecond, at_node3));
}

TEST(SlowReads, NoReadIsJudgedAfterAWiderFault) {
  const auto slow = [] { return Cluster().PauseNode3().Reads(1, 2 * kSecond); };
  ExpectValid(slow().Fault("kill-leader", "1", 1, 2));
  ExpectValid(slow().Fault("dns-outage", "", 1, 2));
  ExpectValid(slow().Fault("pause-one", "2", 1, 3).Fault("disk-stuck", "3", 2, 4));
  ExpectSlowReads(slow().Fault("pause-one", "2", 1, 2).Fault("disk-stuck", "3", 3, 4));
  ExpectSlowReads(slow().Fault("kill-leader", "1", 22, 23), "took 1.00 s");
}

TEST(Failover, WritesMustResumeInThePromisedTime) {
  ExpectValid(Cluster().Fault("mtu", "1", 20, 35).PauseWrites(7'200 * kMs));
  ExpectLateFailover(Cluster().Fault("mtu", "1", 20, 35).PauseWrites(7'300 * kMs),
                     "although mtu of node 1 was the only fault. The limit is 6.50 s");
  for (const char* hang : {"file-hang", "hang-leader", "disk-stuck"}) {
    ExpectValid(Cluster().Fault(hang, "1", 20, 35).PauseWrites(4'200 * kMs));
    ExpectLateFailover(Cluster().Fault(hang, "1", 20, 35).PauseWrites(4'300 * kMs));
  }
}

TEST(Failover, ACrashAllowsForItsTimeouts) {
  for (const char* kill : {"kill-one", "kill-leader"}) {
    ExpectValid(Cluster().Fault(kill, "1", 20, 35).PauseWrites(4'200 * kMs));
    ExpectLateFailover(Cluster().Fault(kill, "1", 20, 35).PauseWrites(4'300 * kMs));
  }
  ExpectValid(Cluster().Fault("doomed-transfer", "2", 20, 35).PauseWrites(2'700 * kMs));
  ExpectLateFailover(Cluster().Fault("doomed-transfer", "2", 20, 35).PauseWrites(2'800 * kMs),
                     "The limit is 2.00 s");
}

TEST(Failover, APauseCountsOnlyUntilTheFaultEnds) {
  ExpectValid(Cluster().Fault("file-hang", "1", 20, 25).PauseWrites(8 * kSecond));
  ExpectLateFailover(Cluster().Fault("file-hang", "1", 20, 26).PauseWrites(8 * kSecond));
}

TEST(Failover, TheLimitFollowsFromTheTest) {
  const auto paused = [](const std::string& header) {
    return Cluster(header).Fault("file-hang", "1", 20, 35).PauseWrites(4'500 * kMs);
  };
  const std::string simulated = kSimulated;
  ExpectValid(paused(simulated + R"(,"round_trip_us":100000)"));
  ExpectValid(paused(simulated + R"(,"election_timeout_us":1000000)"));
  ExpectValid(paused(simulated + R"(,"voters":2)"));
  ExpectValid(paused(""));
  ExpectLateFailover(Cluster("").Fault("file-hang", "1", 20, 35).PauseWrites(7 * kSecond));
}

TEST(Failover, OnlyPatientWritesThatAvoidTheNodeProveAPause) {
  const auto paused = [](const std::string& more) {
    return Cluster().Fault("file-hang", "1", 20, 35).PauseWrites(8 * kSecond, more);
  };
  ExpectValid(paused(R"(,"impatient":true)"));
  ExpectValid(paused(R"(,"port":"etcd","node":1)"));
  ExpectLateFailover(paused(R"(,"port":"etcd","node":2)"));
}

TEST(Failover, AnotherFaultExcusesUntilItsNodeHasRecovered) {
  const auto paused = [] {
    return Cluster().Fault("file-hang", "1", 20, 35).PauseWrites(5 * kSecond);
  };
  ExpectValid(paused().Fault("kill-one", "2", 23, 24));
  ExpectValid(paused().Fault("mtu", "2", 5, 19));
  ExpectLateFailover(paused().Fault("mtu", "2", 5, 15));
  ExpectLateFailover(paused().Fault("hang-leader", "2", 12, 19));
  ExpectLateFailover(paused().Fault("kill-one", "2", 27, 28));
}

}  // namespace
}  // namespace quorate::check::check_time_limits_test
