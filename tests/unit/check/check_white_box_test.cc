// Each checker by index: a history that it accepts, and one that it rejects for the right reason.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "jepsen/check/check.h"
#include "tests/unit/check/history_builder.h"

namespace quorate::check::check_white_box_test {
namespace {

TEST(Strong, IncludesWhatWasAcknowledged) {
  ExpectValid(HistoryBuilder("register").Write(0, 10, 1, 1).Read("strong", 20, 30, "1", 1, 1));
  ExpectValid(HistoryBuilder("register").Write(0, 10, 1, 1).Read("strong", 5, 30, "null", 0, 0));
  ExpectViolation(HistoryBuilder("register").Write(0, 10, 1, 1).Read("strong", 20, 30, "null", 0, 0), "strong",
          "read #2 missed write #1, acknowledged 10 µs before it began");
  ExpectViolation(HistoryBuilder("register")
              .Write(0, 10, 1, 1)
              .Read("eventual", 11, 12, "1", 1, 5)
              .Read("strong", 20, 30, "1", 1, 1),
          "strong", "missed index 5");
  // From the future: the write began after the read had returned.
  ExpectViolation(HistoryBuilder("register").Read("eventual", 0, 10, "1", 1, 1).Write(20, 30, 1, 1), "strong",
          "got index 1");
  // Indices of writes respect real time.
  ExpectValid(HistoryBuilder("register").Write(0, 10, 1, 1).Write(20, 30, 2, 2));
  ExpectViolation(HistoryBuilder("register").Write(0, 10, 1, 2).Write(20, 30, 2, 1), "strong", "got index 1");
}

// By search, where no checker goes by the index.
TEST(Values, AreCheckedInEveryModel) {
  const std::string write = R"(,"value":"a","revision":1)";
  ExpectValid(HistoryBuilder("kv").Op("write", 0, 9, "ok", write).Read("strong", 20, 30, "\"a\"", 1, 1));
  ExpectViolation(HistoryBuilder("kv").Op("write", 0, 9, "ok", write).Read("strong", 20, 30, "\"b\"", 1, 1),
          "linearizable", "returned \"b\"");
}

TEST(Values, AreTheStateAtTheIndex) {
  ExpectValid(
      HistoryBuilder("register").Write(0, 9, 1, 1).Write(10, 19, 2, 2).Read("eventual", 20, 30, "1", 1, 1));
  ExpectViolation(
      HistoryBuilder("register").Write(0, 9, 1, 1).Write(10, 19, 2, 2).Read("eventual", 20, 30, "1", 1, 2),
      "eventual", "had overwritten it at index 2");
  ExpectViolation(HistoryBuilder("register").Write(0, 9, 1, 1).Read("eventual", 20, 30, "2", 1, 1), "eventual",
          "returned 2");
  ExpectViolation(HistoryBuilder("register").Write(0, 9, 1, 1).Read("session", 20, 30, "null", 0, 1), "session",
          "found the key absent");
  ExpectViolation(HistoryBuilder("register").Write(0, 9, 1, 5).Read("eventual", 20, 30, "1", 5, 3), "eventual",
          "after its own index");
  ExpectViolation(HistoryBuilder("register").Read("eventual", 20, 30, "7", 3, 3), "eventual", "no client had written");
  // Deletes.
  const std::string at2 = R"(,"revision":2)";
  ExpectValid(HistoryBuilder("register")
              .Write(0, 9, 1, 1)
              .Op("delete", 10, 12, "ok", at2)
              .Read("strong", 20, 30, "null", 0, 2));
  ExpectViolation(HistoryBuilder("register")
              .Write(0, 9, 1, 1)
              .Op("delete", 10, 12, "ok", at2)
              .Read("strong", 20, 30, "1", 1, 2),
          "strong", "had overwritten it");
  ExpectValid(HistoryBuilder("register")
              .Write(0, 9, 1, 1)
              .Op("delete", 10, 12, "info", "")
              .Read("strong", 20, 30, "null", 0, 2));
  ExpectViolation(HistoryBuilder("register")
              .Write(0, 9, 1, 1)
              .Op("delete", 10, 12, "info", "")
              .Read("strong", 20, 30, "null", 0, 2)
              .Read("strong", 40, 50, "1", 1, 3),
          "eventual", "present again");
}

TEST(Values, UnknownOutcomesMayBeSeenOnce) {
  const auto unknown = [](const std::string& type) {
    return HistoryBuilder("register").Op("write", 0, 5, type, R"(,"value":7)");
  };
  ExpectValid(unknown("info").Read("strong", 10, 20, "7", 3, 3).Read("strong", 30, 40, "7", 3, 9));
  ExpectViolation(unknown("info").Read("strong", 10, 20, "7", 3, 3).Read("strong", 30, 40, "7", 5, 9),
          "exactly-once", "twice");
  ExpectViolation(unknown("fail").Read("strong", 10, 20, "7", 3, 3), "exactly-once",
          "was reported as not executed");
  ExpectViolation(HistoryBuilder("register")
              .Read("strong", 0, 5, "7", 3, 3)
              .Op("write", 10, 15, "info", R"(,"value":7)"),
          "strong", "no client had written");
  ExpectViolation(HistoryBuilder("register").Write(0, 5, 7, 3).Read("strong", 10, 20, "7", 4, 4), "exactly-once",
          "took effect twice");
}

TEST(Values, ComparisonsFollowTheState) {
  const auto cas = [](const std::string& type, const std::string& more) {
    return HistoryBuilder("register").Write(0, 5, 1, 1).Op("cas", 10, 20, type, R"(,"value":[1,2])" + more);
  };
  ExpectValid(cas("ok", R"(,"revision":2)").Read("strong", 30, 40, "2", 2, 2));
  ExpectViolation(
      HistoryBuilder("register").Write(0, 5, 3, 1).Op("cas", 10, 20, "ok", R"(,"value":[1,2],"revision":2)"),
      "strong", "the previous value was 3");
  const std::string unequal = R"(,"error":{"code":"COMPARE_FAILED","class":"final","have":1})";
  ExpectViolation(cas("fail", unequal), "strong", "the values were equal");
  ExpectValid(
      HistoryBuilder("register").Write(0, 5, 3, 1).Op("cas", 10, 20, "fail", R"(,"value":[1,2])" + unequal));
}

TEST(Values, AnAbsentKeyIsWhatWasAskedFor) {
  ExpectViolation(HistoryBuilder("register")
              .Op("cas", 0, 5, "fail",
                  R"(,"value":[null,2],"error":{"code":"COMPARE_FAILED","class":"final","have":0})")
              .Write(10, 15, 1, 1),
          "strong", "although it expected an absent key");
}

TEST(Values, ComparisonsSeeWhatWasKnownBefore) {
  const auto compared = [](Time begun, int have) {
    return HistoryBuilder("register")
        .Write(0, 5, 1, 1)
        .Write(10, 15, 2, 2)
        .Op("cas", begun, 40, "fail",
            R"(,"value":[9,8],"error":{"code":"COMPARE_FAILED","class":"final","have":)" +
                std::to_string(have) + '}');
  };
  ExpectValid(compared(20, 2));
  ExpectValid(compared(12, 1));
  ExpectViolation(compared(20, 1), "strong", "written at index 1, but");
  ExpectViolation(compared(20, 0), "strong", "an absent key, but");
  ExpectValid(compared(20, 0).Op("delete", 22, 50, "info", ""));
  ExpectValid(compared(20, 0).Op("delete", 22, 30, "ok", R"(,"revision":3)"));
  ExpectViolation(compared(20, 0).Op("delete", 45, 50, "ok", R"(,"revision":3)"), "strong",
          "an absent key, but");
}

TEST(LocalReads, MayLackOnlyWritesToOtherKeys) {
  const auto reads = [](int count, const std::string& result, int revision, int index) {
    HistoryBuilder lines("register");
    lines.Write(0, 10, 1, 1).Write(20, 30, 2, 3).Read("strong", 40, 50, "2", 3, 9);
    for (int i = 0; i < count; ++i) {
      lines.Read("strong", 100, 110, result, revision, index, R"(,"local":true)",
                 R"(,"basis":"anchor","age_us":5000,"keys_current":true)");
    }
    return lines;
  };
  ExpectValid(reads(10, "2", 3, 4));
  EXPECT_EQ(reads(10, "1", 1, 2).RunCheckers().verdict(), Verdict::kInvalid);
  EXPECT_EQ(reads(9, "2", 3, 4).RunCheckers().verdict(), Verdict::kUnknown);
}

TEST(Bounded, MissesNothingOlder) {
  const auto read = [](Time at, const std::string& bound) {
    return HistoryBuilder("register").Write(0, 10, 1, 1).Read("bounded", at, at + 10, "null", 0, 0, bound);
  };
  ExpectValid(read(1000, R"(,"max_age_us":5000)"));
  ExpectViolation(read(9000, R"(,"max_age_us":5000)"), "bounded", "Its staleness bound was 5 ms");
  ExpectValid(read(9000, R"(,"max_age_us":5000,"max_lag":1)"));
  ExpectValid(read(9000, R"(,"max_age_us":5000,"on_unmet":"serve")"));
}

TEST(Bounded, StalenessIsMeasured) {
  const Report report =
      HistoryBuilder("register")
          .Write(0, 10, 1, 1)
          .Read("bounded", 1010, 1020, "null", 0, 0, R"(,"max_age_us":5000)", R"(,"age_us":2000)")
          .RunCheckers();
  const Staleness& staleness = report.staleness.at("bounded");
  EXPECT_EQ(staleness.promised_us, std::vector<std::uint64_t>{2000});
  EXPECT_EQ(staleness.measured_us, std::vector<std::uint64_t>{1000});
  EXPECT_DOUBLE_EQ(staleness.tightness, 0.5);
}

TEST(Session, KeepsWhatTheClientSaw) {
  // Operations 1 and 4 are of one client.
  const auto reads = [](int index, const std::string& more) {
    return HistoryBuilder("register")
        .Read("session", 0, 5, "null", 0, 5)
        .Read("eventual", 0, 5, "null", 0, 1)
        .Read("eventual", 0, 5, "null", 0, 1)
        .Read("session", 10, 15, "null", 0, index, more);
  };
  ExpectValid(reads(5, ""));
  ExpectViolation(reads(4, ""), "session", "older than the same client's read #1");
  ExpectViolation(reads(6, R"(,"min_index":7)"), "session", "asked for index 7");
}

TEST(Eventual, ANodeDoesNotGoBack) {
  const auto reads = [](int index, const char* node, const char* asked = "") {
    return HistoryBuilder("register")
        .Read("eventual", 0, 5, "null", 0, 5, "", R"(,"node":2)")
        .Read("eventual", 10, 15, "null", 0, index, asked, node);
  };
  ExpectValid(reads(5, R"(,"node":2)"));
  ExpectValid(reads(4, R"(,"node":3)"));
  ExpectViolation(reads(4, R"(,"node":2)"), "eventual", "its state went backwards");
  // Served anyway, by a node that knew nothing.
  constexpr char kAnyway[] = R"(,"on_unmet":"serve")";
  ExpectValid(reads(4, R"(,"node":2,"basis":"none")", kAnyway));
  ExpectViolation(reads(4, R"(,"node":2,"basis":"anchor")", kAnyway), "eventual", "its state went backwards");
}

TEST(ExactlyOnce, OneIndexForACommand) {
  const std::string command = R"(,"session":9,"seq":4)";
  ExpectValid(HistoryBuilder("register").Write(0, 5, 1, 1, command).Write(0, 5, 1, 1, command));
  ExpectValid(HistoryBuilder("register")
              .Op("write", 0, 5, "info", R"(,"value":1)" + command)
              .Read("strong", 10, 20, "1", 1, 1)
              .Write(30, 40, 1, 1,
                     command));  // sent again: answered with the index that it got at first
  ExpectViolation(HistoryBuilder("register").Write(0, 5, 1, 1, command).Write(0, 5, 1, 2, command), "exactly-once",
          "at two indices");
  ExpectViolation(HistoryBuilder("register").Write(0, 5, 1, 1).Write(0, 5, 2, 1), "exactly-once",
          "later entry 1 is write");
}

TEST(ExactlyOnce, CountersAddUp) {
  const auto add = [](HistoryBuilder lines, Time at, int sum, int index) {
    return lines.Op("add", at, at + 5, "ok",
                    R"(,"value":1,"result":)" + std::to_string(sum) + R"(,"revision":)" +
                        std::to_string(index));
  };
  ExpectValid(add(add(HistoryBuilder("counter"), 0, 1, 1), 10, 2, 2));
  ExpectViolation(add(add(HistoryBuilder("counter"), 0, 1, 1), 10, 3, 3), "exactly-once", "do not add up");
  ExpectValid(add(add(HistoryBuilder("counter"), 0, 1, 1).Op("add", 6, 7, "info", R"(,"value":1)"), 10, 3, 3));
  ExpectViolation(add(add(HistoryBuilder("counter"), 0, 1, 1).Op("add", 6, 7, "info", R"(,"value":1)"), 10, 3, 2),
          "exactly-once", "do not add up");
  ExpectViolation(add(add(HistoryBuilder("counter"), 0, 1, 1).Op("add", 6, 7, "fail", R"(,"value":1)"), 10, 3, 3),
          "exactly-once", "do not add up");
  ExpectViolation(add(HistoryBuilder("counter"), 0, 1, 1)
              .Read("strong", 10, 20, "1", 1, 1)
              .Read("strong", 30, 40, "2", 1, 3),
          "strong", "returned 2");
}

TEST(ExactlyOnce, AppendsAreThereOnce) {
  const auto append = [](HistoryBuilder lines, Time at, const std::string& piece, const std::string& before,
                         int index) {
    return lines.Op("append", at, at + 5, "ok",
                    R"(,"value":")" + piece + R"(","result":")" + before + R"(","revision":)" +
                        std::to_string(index));
  };
  ExpectValid(append(append(HistoryBuilder("append"), 0, "a", "", 1), 10, "b", "a", 2));
  ExpectViolation(append(append(HistoryBuilder("append"), 0, "a", "", 1), 10, "b", "aa", 3), "exactly-once",
          "twice");
  ExpectViolation(append(append(HistoryBuilder("append"), 0, "a", "", 1), 10, "b", "", 3), "exactly-once",
          "does not begin with the value at index 1");
  ExpectViolation(
      append(append(HistoryBuilder("append"), 0, "a", "", 1).Op("append", 6, 7, "fail", R"(,"value":"x")"),
             10, "b", "ax", 3),
      "exactly-once", "was reported as not executed");
  ExpectValid(
      append(append(HistoryBuilder("append"), 0, "a", "", 1).Op("append", 6, 7, "info", R"(,"value":"x")"),
             10, "b", "ax", 3));
}

TEST(Certificates, AreTrueAndLegal) {
  const auto read = [](const std::string& level, const std::string& certificate,
                       const std::string& more = "") {
    return HistoryBuilder("register")
        .Write(0, 10, 1, 1)
        .Read(level, 5000, 5010, "null", 0, 0, more, certificate);
  };
  ExpectValid(read("eventual", R"(,"age_us":5000,"basis":"anchor")"));
  ExpectViolation(read("eventual", R"(,"age_us":4000,"basis":"anchor")"), "certificates",
          "claimed a staleness of at most 4 ms");
  ExpectValid(read("eventual", R"(,"age_us":4000,"lag":1,"basis":"anchor")"));
  const auto now = [](const std::string& level, const std::string& certificate,
                      const std::string& more = "") {
    return HistoryBuilder("register").Read(level, 0, 9, "null", 0, 0, more, certificate);
  };
  ExpectValid(now("strong", R"(,"basis":"read_index")"));
  ExpectViolation(now("strong", R"(,"basis":"anchor")"), "certificates", "has the basis anchor");
  ExpectViolation(now("bounded", R"(,"basis":"none")", R"(,"max_age_us":5)"), "certificates",
          "has the basis none");
  ExpectViolation(now("bounded", R"(,"basis":"anchor","age_us":6)", R"(,"max_age_us":5)"), "certificates",
          "certifies only");
  ExpectViolation(now("eventual", R"(,"basis":"none","age_us":6)"), "certificates", "without a basis");
  ExpectViolation(now("eventual", R"(,"node":2)", R"(,"node":3)"), "certificates", "answered by node 2");
}

TEST(Certificates, TellOneHistory) {
  const auto two = [](const std::string& a, const std::string& b, int index) {
    return HistoryBuilder("register")
        .Read("eventual", 0, 9, "null", 0, 5, "", a)
        .Read("eventual", 0, 9, "null", 0, index, "", b);
  };
  ExpectValid(two(R"(,"entry_term":2)", R"(,"entry_term":3)", 6));
  ExpectViolation(two(R"(,"entry_term":2)", R"(,"entry_term":3)", 5), "certificates", "has term 3");
  ExpectViolation(two(R"(,"entry_term":2)", R"(,"entry_term":1)", 6), "certificates", "has term 1");
  ExpectViolation(two(R"(,"incarnation":"a")", R"(,"incarnation":"b")", 5), "certificates",
          "a different incarnation");
}

TEST(Refusals, AreJustified) {
  const auto refused = [](const std::string& error, const std::string& more = "") {
    return HistoryBuilder("register")
        .Write(0, 5, 1, 7)
        .Op("read", 10, 20, "fail",
            R"(,"level":"bounded","max_age_us":100,"error":{)" + error + '}' + more);
  };
  ExpectValid(refused(R"("code":"STALE","age_us":500,"have":3,"want":9)"));
  ExpectViolation(refused(R"("code":"STALE","age_us":50,"have":9,"want":9)"), "refusals",
          "it could certify 50 µs");
  ExpectViolation(refused(R"("code":"NOT_CAUGHT_UP","have":9,"want":9)"), "refusals", "had index 9");
  ExpectValid(refused(R"("code":"NOT_CAUGHT_UP","have":8,"want":9)"));
  ExpectViolation(refused(R"("code":"FUTURE_TOKEN","have":6,"want":9)"), "refusals", "had shown index 7");
  ExpectValid(refused(R"("code":"FUTURE_TOKEN","have":7,"want":9)"));
}

TEST(Refusals, ANodeDoesNotRefuseEverything) {
  HistoryBuilder calm("register");
  HistoryBuilder cut("register");
  cut.Line(R"({"fault":"isolate","id":1,"at":0,"until":100000,"nodes":[2]})");
  calm.Write(0, 5, 1, 1);
  cut.Write(0, 5, 1, 1);
  for (int i = 0; i < 30; ++i) {
    const std::string error = R"(,"level":"eventual","node":2,"error":{"code":"NOT_CAUGHT_UP"})";
    calm.Op("read", 10, 20, "fail", error);
    cut.Op("read", 10, 20, "fail", error);
  }
  ExpectViolation(calm, "refusals", "node 2 rejected 30 of 30 reads");
  ExpectValid(cut);
}

// Lasts for the whole test and touches no node: excuses nothing.
constexpr char kHarmless[] =
    R"({"fault":"small-logs","id":1,"at":0,"until":30000000,"nodes":[],"detail":"small logs"})";

TEST(Availability, StrongReadsComeBack) {
  const auto fault = [](Time served, const std::string& nodes, const std::string& header = "") {
    HistoryBuilder lines("register", header);
    lines.Line(
        R"({"fault":"isolate-leader","id":4,"at":1000000,"since":1050000,"until":20000000,"nodes":)" +
        nodes + "}");
    lines.Read("strong", 1'010'000, 1'020'000, "null", 0, 0);  // before it took hold
    for (Time at = 1'100'000; at < served; at += 500'000) {
      lines.Op("read", at, at + 400'000, "fail",
               R"(,"level":"strong","error":{"code":"NO_LEADER"})");
    }
    return lines.Read("strong", served, served + 1000, "null", 0, 0).Line(R"({"end":30000000})");
  };
  ExpectValid(fault(3'000'000, "[2]"));
  ExpectViolation(fault(9'000'000, "[2]"), "availability", "after isolate-leader at 1.00 s");
  ExpectValid(fault(9'000'000, "[1,2]"));  // no majority: nobody can serve before the end
  EXPECT_EQ(fault(22'000'000, "[1,2]").RunCheckers().availability.at(0).judgement,
            "in time after its end");
  ExpectViolation(fault(28'000'000, "[1,2]").Line(kHarmless), "availability",
          "after the end of isolate-leader at 20.00 s");
  // Another one before it could recover: it has its time once that is over.
  const auto followed = [&](Time served) {
    return fault(served, "[1,2]")
        .Line(R"({"fault":"kill-all","id":5,"at":21000000,"until":22000000,"nodes":[1,2,3]})");
  };
  ExpectValid(followed(26'000'000));
  ExpectViolation(followed(28'000'000), "availability", "after the end of kill-all at 22.00 s");
  // Nobody asked between a read that failed early and one that was served late.
  ExpectValid(HistoryBuilder("register")
              .Line(R"({"fault":"pause-one","id":1,"at":1000000,"until":20000000,"nodes":[2]})")
              .Op("read", 1'100'000, 2'100'000, "fail",
                  R"(,"level":"strong","error":{"code":"DEADLINE"})")
              .Read("strong", 9'000'000, 9'001'000, "null", 0, 0)
              .Line(R"({"end":30000000})"));
  // The history says how long it may take; whoever asks otherwise is right.
  const HistoryBuilder slow = fault(9'000'000, "[2]", R"(,"recovery_us":15000000)");
  ExpectValid(slow);
  CheckOptions strict;
  strict.availability_limit_us = 5'000'000;
  EXPECT_EQ(slow.RunCheckers(strict).verdict(), Verdict::kInvalid);
  const Report report = fault(3'000'000, "[2]").RunCheckers();
  ASSERT_EQ(report.availability.size(), 1U);
  EXPECT_EQ(report.availability[0].served_after_us, 1'951'000);
}

// A fault every two seconds, each of them on node 3 or, now and then, on all. Without the latter,
// nodes 1 and 2 could have served all the time.
TEST(Availability, IsJudgedHoweverManyFaultsThereAre) {
  const auto busy = [](Time kill_all_every, Time refused_from) {
    HistoryBuilder lines("register");
    for (Time at = 0; at < 60'000'000; at += 2'000'000) {
      const bool all = kill_all_every != 0 && at % kill_all_every == 0;
      lines.Line(R"({"fault":"kill","id":1,"at":)" + std::to_string(at) + R"(,"until":)" +
                 std::to_string(at + 1'500'000) + R"(,"nodes":)" + (all ? "[1,2,3]}" : "[3]}"));
    }
    for (Time at = 100'000; at < 60'000'000; at += 200'000) {
      if (at < refused_from) {
        lines.Read("strong", at, at + 1000, "null", 0, 0);
      } else {
        lines.Op("read", at, at + 1000, "fail",
                 R"(,"level":"strong","error":{"code":"NO_QUORUM"})");
      }
    }
    return lines.Line(R"({"end":60000000})");
  };
  ExpectValid(busy(0, 60'000'000));
  ExpectViolation(busy(0, 1'600'000), "availability", "no strong read was served for the rest of the test");
  ExpectViolation(busy(20'000'000, 30'000'000), "availability", "although a majority was healthy");
  // Nobody is ever left alone for five seconds.
  ExpectValid(busy(4'000'000, 1'600'000));
  const Report report = busy(0, 60'000'000).RunCheckers();
  EXPECT_EQ(report.availability.size(), 30U);
  EXPECT_TRUE(std::all_of(report.availability.begin(), report.availability.end(),
                          [](const Availability& fault) { return fault.judgement == "in time"; }));
}

// Nodes 1 and 3 are untouched, but reach each other over node 2 only.
TEST(Availability, NobodyServesWhileTheBridgeIsDown) {
  HistoryBuilder bridge("register");
  bridge.Write(0, 5, 1, 1);
  bridge.Line(R"({"fault":"bridge","id":1,"at":1000000,"until":20000000,"nodes":[2]})");
  for (Time at = 3'000'000; at < 19'000'000; at += 500'000) {
    bridge.Op("read", at, at + 1000, "fail", R"(,"level":"strong","error":{"code":"NO_LEADER"})");
  }
  bridge.Line(R"({"end":30000000})");
  ExpectViolation(bridge, "availability", "after bridge at 1.00 s no strong read was served");
  ExpectValid(bridge.Line(R"({"fault":"kill","id":2,"at":2000000,"until":20000000,"nodes":[2]})"));
}

// A hiccup of the machine is an error to those who do not wait; one after another is more than
// that.
TEST(Availability, TheImpatientSeeAFewErrors) {
  const auto timeouts = [](int all, int late) {
    HistoryBuilder lines("register", R"(,"timeout_us":100000)");
    for (int i = 0; i < all; ++i) {
      if (i >= late) {
        lines.Write(10 * i, 10 * i + 5, i, i + 1);
      } else {
        lines.Op("read", 10 * i, 10 * i + 5, "fail",
                 R"(,"level":"strong","error":{"code":"DEADLINE"})");
      }
    }
    return lines;
  };
  ExpectValid(timeouts(100, 15));
  ExpectViolation(timeouts(100, 30), "availability", "30 of 100 operations failed");
}

TEST(Availability, NothingFailsInCalm) {
  HistoryBuilder lines("register");
  lines.Write(0, 5, 1, 1);
  for (int i = 0; i < 20; ++i)
    lines.Op("write", 10, 20, "fail", R"(,"value":1,"error":{"code":"NO_LEADER"})");
  ExpectViolation(lines, "availability", "20 of 21 operations failed");
  ExpectViolation(lines.Line(kHarmless), "availability", "20 of 21 operations failed");
}

TEST(Set, LosesNothingAndInventsNothing) {
  const auto add = [](const std::string& type, const std::string& more) {
    return HistoryBuilder("set")
        .Op("add", 0, 5, "ok", R"(,"value":1,"revision":1)")
        .Op("add", 6, 7, type, R"(,"value":2)" + more);
  };
  ExpectValid(add("ok", R"(,"revision":2)").Read("strong", 10, 20, "[2,1]", 2, 2));
  ExpectViolation(add("ok", R"(,"revision":2)").Read("strong", 10, 20, "[1]", 2, 2), "strong", "lacks 2");
  ExpectViolation(add("ok", R"(,"revision":2)").Read("strong", 10, 20, "[1,2,3]", 2, 2), "strong",
          "no client added");
  ExpectViolation(add("ok", R"(,"revision":2)").Read("eventual", 10, 20, "[1,2]", 1, 1), "eventual",
          "added at index 2");
  ExpectValid(add("info", "").Read("strong", 10, 20, "[1,2]", 2, 2));
  ExpectValid(add("info", "").Read("strong", 10, 20, "[1]", 1, 2));
  ExpectViolation(add("fail", "").Read("strong", 10, 20, "[1,2]", 2, 2), "exactly-once", "reported as not executed");
  ExpectViolation(add("info", "").Read("strong", 10, 20, "[1,2]", 2, 2).Read("strong", 30, 40, "[1]", 2, 3),
          "eventual", "absent at index 3");
}

TEST(Bank, KeepsItsTotal) {
  const auto transfer = [](const std::string& type, const std::string& more) {
    return HistoryBuilder("bank", R"(,"total":10)")
        .Read("strong", 0, 5, R"({"a":5,"b":5})", 0, 0)
        .Op("transfer", 6, 7, type, R"(,"value":["a","b",2])" + more);
  };
  ExpectValid(transfer("ok", R"(,"revision":1)").Read("strong", 10, 20, R"({"a":3,"b":7})", 1, 1));
  ExpectViolation(transfer("ok", R"(,"revision":1)").Read("strong", 10, 20, R"({"a":3,"b":5})", 1, 1),
          "bank", "found a total of 8 across all accounts");
  ExpectViolation(transfer("ok", R"(,"revision":1)").Read("strong", 10, 20, R"({"a":5,"b":5})", 1, 1),
          "bank", "found account a at 5");
  ExpectViolation(transfer("ok", R"(,"revision":1)").Read("strong", 10, 20, R"({"a":-1,"b":11})", 1, 1),
          "bank", "at -1");
  ExpectValid(transfer("info", "").Read("strong", 10, 20, R"({"a":3,"b":7})", 1, 1));
  ExpectValid(transfer("info", "").Read("strong", 10, 20, R"({"a":5,"b":5})", 1, 1));
  ExpectViolation(transfer("fail", "").Read("strong", 10, 20, R"({"a":3,"b":7})", 1, 1), "bank",
          "found account a at 3");
}

TEST(Bank, TransfersMustBeCovered) {
  ExpectViolation(HistoryBuilder("bank", R"(,"total":10)")
              .Read("strong", 0, 5, R"({"a":5,"b":5})", 0, 0)
              .Op("transfer", 6, 7, "ok", R"(,"value":["a","b",9],"revision":1)"),
          "bank", "left account a at -4");
}

// 3 were moved by the third, or by the first and the second: only the next read tells.
TEST(Bank, SeveralTransfersMayExplainARead) {
  const auto transfers = [] {
    return HistoryBuilder("bank", R"(,"total":20)")
        .Read("strong", 0, 5, R"({"a":10,"b":10})", 0, 0)
        .Op("transfer", 6, 7, "info", R"(,"value":["a","b",1])")
        .Op("transfer", 6, 7, "info", R"(,"value":["a","b",2])")
        .Op("transfer", 6, 7, "info", R"(,"value":["a","b",3])")
        .Read("strong", 10, 20, R"({"a":7,"b":13})", 4, 4);
  };
  for (const char* next :
       {R"({"a":7,"b":13})", R"({"a":6,"b":14})", R"({"a":5,"b":15})", R"({"a":4,"b":16})"}) {
    ExpectValid(transfers().Read("strong", 30, 40, next, 9, 9));
  }
  ExpectViolation(transfers().Read("strong", 30, 40, R"({"a":3,"b":17})", 9, 9), "bank", "account a at 3");
}

// However many have no outcome: each can do nothing any more once its source has changed.
TEST(Bank, OldTransfersWithoutAnswersHideNothing) {
  const auto history = [](const char* last) {
    HistoryBuilder lines("bank", R"(,"total":200)");
    lines.Line(R"({"fault":"pause-one","id":1,"at":0,"until":2000,"nodes":[3]})");
    lines.Read("strong", 0, 5, R"({"a":100,"b":100})", 0, 0);
    int a = 100;
    for (int i = 1; i <= 30; ++i) {
      const std::string seen = R"(,"if_revision":)" + std::to_string(i - 1);
      lines.Op("transfer", i * 10, i * 10 + 1, "info", R"(,"value":["a","b",7])" + seen);
      lines.Op("transfer", i * 10 + 2, i * 10 + 3, "ok",
               R"(,"value":["a","b",1],"revision":)" + std::to_string(i) + seen);
      --a;
      lines.Read("strong", i * 10 + 4, i * 10 + 5,
                 R"({"a":)" + std::to_string(a) + R"(,"b":)" + std::to_string(200 - a) + "}", i, i);
    }
    return lines.Read("strong", 1000, 1010, last, 30, 30);
  };
  ExpectValid(history(R"({"a":70,"b":130})"));
  ExpectViolation(history(R"({"a":63,"b":137})"), "bank", "found account a at 63");
}

TEST(Lock, IsHeldByOne) {
  const auto acquire = [](HistoryBuilder lines, Time at, int token) {
    return lines.Op(
        "acquire", at, at + 5, "ok",
        R"(,"result":)" + std::to_string(token) + R"(,"revision":)" + std::to_string(token));
  };
  const auto use = [](HistoryBuilder lines, Time at, int token) {
    return lines.Op("use", at, at + 5, "ok", R"(,"value":)" + std::to_string(token));
  };
  // Clients are numbered 1, 2, 0, 1, ...
  ExpectValid(acquire(acquire(HistoryBuilder("lock"), 0, 1), 100, 2));
  ExpectViolation(acquire(acquire(HistoryBuilder("lock"), 0, 2), 100, 1), "lock", "had token 1");
  ExpectViolation(acquire(acquire(HistoryBuilder("lock"), 0, 2), 0, 2), "lock", "the same token");
  ExpectValid(use(use(acquire(HistoryBuilder("lock"), 0, 1), 10, 1), 20, 2));
  ExpectViolation(use(use(acquire(HistoryBuilder("lock"), 0, 1), 10, 2), 20, 1), "lock", "had 2 before");
  // Tokens are indices: the first release lies before or behind the second acquire.
  const auto both = [&](Time release) {
    return acquire(acquire(HistoryBuilder("lock"), 0, 1), 100, 5)
        .Op("use", 0, 1, "fail", "")
        .Op("release", release, release + 5, "ok",
            release < 100 ? R"(,"revision":2)" : R"(,"revision":8)")
        .Op("release", 250, 255, "ok", R"(,"revision":9)");
  };
  ExpectValid(both(50));
  ExpectViolation(both(200), "lock", "while client 1 held it");
  // The first was never released: its session ended. To a search for an order that is no lock.
  CheckOptions options;
  options.always_black_box = true;
  EXPECT_EQ(acquire(acquire(HistoryBuilder("lock"), 0, 1), 100, 2).RunCheckers(options).verdict(),
            Verdict::kValid);
}

TEST(Expiry, KeysAreThereUntilTheirTimeIsUpAndNotForLong) {
  const auto written = [] {
    return HistoryBuilder("expiry").Write(1'000, 9'000, 1, 1, R"(,"ttl_us":100000)");
  };
  ExpectValid(written().Read("strong", 90'000, 100'999, "1", 1, 1));
  ExpectValid(written().Read("strong", 90'000, 101'000, "null", 0, 2));
  ExpectViolation(written().Read("strong", 90'000, 100'999, "null", 0, 2), "expiry", "found the key absent");
  const auto missed_under = [&](const std::string& fault) {
    return written()
        .Line(R"({"fault":")" + fault + R"(","id":1,"at":20000,"until":30000,"nodes":[1]})")
        .Read("strong", 90'000, 100'999, "null", 0, 2);
  };
  ExpectValid(missed_under("boot-rate"));
  ExpectViolation(missed_under("clock-jump"), "expiry", "found the key absent");
  ExpectValid(written().Read("eventual", 9'500, 9'600, "null", 0, 0));
  ExpectValid(written().Read("strong", 2'000'000, 2'000'100, "1", 1, 2));
  ExpectViolation(written().Read("strong", 2'200'000, 2'200'100, "1", 1, 2), "expiry", "still found");
  ExpectValid(written()
              .Line(R"({"fault":"kill-leader","id":1,"at":20000,"until":30000,"nodes":[1]})")
              .Read("strong", 2'200'000, 2'200'100, "1", 1, 2));
}

// What no index vouches for is searched, or not known; it is not passed over.
TEST(WithoutIndices, NothingIsTakenForGranted) {
  const auto read = [](const char* level, const char* result) {
    return HistoryBuilder("register")
        .Write(0, 10, 1, 1)
        .Op("read", 20, 30, "ok", std::string(R"(,"level":")") + level + R"(","result":)" + result);
  };
  ExpectValid(read("strong", "1"));
  ExpectViolation(read("strong", "2"), "linearizable", "returned 2");
  EXPECT_EQ(HistoryBuilder("register").RunCheckers().verdict(), Verdict::kUnknown);
  EXPECT_EQ(read("eventual", "1").RunCheckers().verdict(), Verdict::kUnknown);
  EXPECT_EQ(read("bounded", "1").RunCheckers().verdict(), Verdict::kUnknown);
  ExpectViolation(HistoryBuilder("register")
              .Op("write", 0, 10, "ok", R"(,"value":1)")
              .Read("strong", 20, 30, "null", 0, 0),
          "linearizable", "returned nothing");
}

TEST(Report, IsJsonAndTable) {
  const Report report =
      HistoryBuilder("register").Write(0, 10, 1, 1).Read("strong", 20, 30, "null", 0, 0).RunCheckers();
  const std::string json = ToJson(report);
  EXPECT_NE(json.find(R"("valid":false)"), std::string::npos);
  EXPECT_NE(json.find(R"("ops":[2,1])"), std::string::npos);
  EXPECT_NE(json.find(R"("key":"k")"), std::string::npos);
  EXPECT_NE(Summary(report).find("INVALID"), std::string::npos);
}

// Indices far apart are ranked instead of counted: a table of 2^60 entries would be absurd.
TEST(Index, MayBeHuge) {
  const auto history = [](const char* read) {
    return HistoryBuilder("register")
        .Op("write", 0, 10, "ok", R"(,"value":1,"revision":1152921504606846976)")
        .Line(
            std::string(
                R"({"op":9,"client":1,"f":"read","key":"k","invoked":20,"returned":30,"type":"ok","level":"strong",)") +
            read);
  };
  ExpectValid(history(
      R"("result":1,"revision":1152921504606846976,"certificate":{"index":1152921504606846976}})"));
  ExpectViolation(history(R"("result":null,"revision":0,"certificate":{"index":7}})"), "strong",
          "missed write #1");
}

}  // namespace
}  // namespace quorate::check::check_white_box_test
