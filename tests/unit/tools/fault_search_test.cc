// The search of `quorate test --ci=false`, against simulated programs. Each run takes one simulated
// second.
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "tools/app_test/verdict_report.h"

namespace quorate::tools::app_test::fault_search_test {
namespace {

using enum FaultKind;
using std::chrono::seconds;
using Strings = std::vector<std::string>;

constexpr std::array kKinds = {kSlow, kLostRequest, kLostReply};

struct Store {
  const FaultPlan& plan;
  int run_number;  // from 1
  RunRecord run{};

  std::optional<FaultKind> Put(const std::string& key) {
    run.calls.push_back({.text = {"client", "put", key}, .site = {"put", key}});
    auto& call = run.calls.back();
    for (const FaultKind kind : kKinds) {
      call.candidates.push_back({kind});
      const std::uint64_t number = ++run.candidates[kind];
      const auto hash =
          static_cast<std::uint32_t>(std::hash<std::string>()(key) + CountCalls(call.site));
      if (!call.fault) call.fault = plan.Choose(kind, hash, number);
    }
    call.candidates.push_back({kSlowLong});
    call.candidates.push_back({kLateLast});
    for (const Fault& fault : plan.listed()) {
      if (fault.site && fault.site->Covers(call.site) && CountCalls(*fault.site) == fault.call)
        call.fault = fault;
    }
    return call.fault ? std::optional(call.fault->kind) : std::nullopt;
  }

  bool PutFails(const std::string& key) { return Put(key).value_or(kSlow) != kSlow; }

  ProgramEnd FailCheck(const std::string& message) {
    run.calls.push_back({.text = {"client", "get"}, .site = {"get"}});
    return {.code = 1, .output = "AssertionError: " + message + "\nFAILED (failures=1)\n"};
  }

  std::size_t CountCalls(const testing::internal::Site& site) const {
    return std::ranges::count_if(run.calls,
                                 [&](const auto& call) { return site.Covers(call.site); });
  }
};

using Program = std::function<ProgramEnd(Store&)>;

Search SearchOf(const Program& program, seconds budget = seconds(1000),
                const std::vector<FaultKind>& kinds = {kKinds.begin(), kKinds.end()}) {
  const auto runs = std::make_shared<int>(0);
  const auto run = [program, runs](const FaultPlan& plan, const std::string&) {
    Store store{plan, ++*runs};
    return Trial{program(store), store.run};
  };
  return {{run, [runs] { return seconds(*runs); }},
          {.budget = budget, .infers_give_ups = false},
          kinds};
}

Strings FirstCauses(const SearchResult& result) {
  Strings causes;
  for (const Failure& failure : result.failures) {
    causes.push_back(failure.causes.empty() ? "none" : failure.causes.front());
  }
  return causes;
}

std::string Headline(const SearchResult& result) {
  const std::string report = FormatVerdict(result, {});
  return report.substr(0, report.find('\n'));
}

ProgramEnd WriteFourKeys(Store& store) {
  for (const char* key : {"w", "x", "y", "z"}) store.Put(key);
  return {};
}

ProgramEnd Charge(Store& store, const std::string& key = "account") {
  if (store.Put(key) != kLostReply) return {};
  return store.FailCheck("charged twice in run " + std::to_string(store.run_number));
}

TEST(FaultSearch, GivesEachSiteEachFaultAlone) {
  std::set<std::string> seen;
  const SearchResult result = SearchOf([&](Store& store) {
                                WriteFourKeys(store);
                                if (store.plan.listed().size() == 1)
                                  seen.insert(Describe(store.run.Faults().at(0)));
                                return ProgramEnd();
                              }).Sweep();
  EXPECT_EQ(result.verdict, Verdict::kPassed);
  EXPECT_EQ(seen.size(), 12U);
  EXPECT_EQ(VerdictToJson(result, {})["coverage"],
            Json::parse(R"({"sites":4,"tried":12,"total":12,"left":[]})"));
}

TEST(FaultSearch, FindsAndReplaysABugBehindHarmlessWritesAndRandomKeys) {
  std::string name = "q";
  const Program program = [&](Store& store) {
    name += 'q';
    for (int number = 0; number < 40; ++number)
      store.Put(name + "/" + std::to_string(number) + "/item");
    return Charge(store, name + "/account");
  };
  for (const SearchResult& result :
       {SearchOf(program).Sweep(), SearchOf(program).TrySeeds(1, 200)}) {
    ASSERT_EQ(result.failures.size(), 1U);
    EXPECT_TRUE(result.failures[0].reproduced);
    EXPECT_EQ(result.failures[0].faults.size(), 1U);
    EXPECT_EQ(SearchOf(program).Replay(result.failures[0].faults).verdict, Verdict::kFailed);
  }
}

TEST(FaultSearch, VisitsSitesOfRecovery) {
  const SearchResult result =
      SearchOf([](Store& store) {
        return store.Put("order") == kLostRequest ? Charge(store, "refund") : ProgramEnd();
      }).Sweep();
  EXPECT_EQ(FirstCauses(result),
            Strings{"lost-request on put order, then lost-reply on put refund"});
}

TEST(FaultSearch, VisitsLaterCallsOfASite) {
  const SearchResult result =
      SearchOf([](Store& store) {
        store.Put("key");
        return store.Put("key") == kSlow ? store.FailCheck("race") : ProgramEnd();
      }).Sweep();
  EXPECT_EQ(FirstCauses(result), Strings{"slow on put key"});
}

TEST(FaultSearch, VisitsLaterCallsOfTheLibrary) {
  const Program program = [](Store& store) {
    store.Put("key");
    store.run.calls.back().text.is_library = true;
    return store.Put("key") == kSlow ? store.FailCheck("race") : ProgramEnd();
  };
  EXPECT_EQ(FirstCauses(SearchOf(program).Sweep()), Strings{"slow on put key"});
}

TEST(FaultSearch, FindsBugsThatNeedTwoFaults) {
  const SearchResult result = SearchOf([](Store& store) {
                                int errors = 0;
                                for (int number = 0; number < 20; ++number)
                                  errors += store.PutFails("key") ? 1 : 0;
                                return errors > 1 ? store.FailCheck("two errors") : ProgramEnd();
                              }).Sweep();
  ASSERT_EQ(result.failures.size(), 1U);
  EXPECT_EQ(result.failures[0].faults.size(), 2U);
}

TEST(FaultSearch, ReportsEachFailureOnceAndUnhandledErrorsLast) {
  const SearchResult result = SearchOf([](Store& store) {
                                if (store.PutFails("fixture") || store.PutFails("other"))
                                  return store.FailCheck("no fixture");
                                if (store.Put("seat") == kSlow)
                                  return store.FailCheck("sold twice");
                                return Charge(store).ExitedWith(0)
                                           ? Charge(store, "wallet")
                                           : store.FailCheck("charged twice in run 0");
                              }).Sweep();
  ASSERT_EQ(FirstCauses(result), (Strings{"lost-reply on put account", "slow on put seat",
                                          "lost-reply on put fixture"}));
  EXPECT_EQ(result.failures[0].causes.size(), 2U);
  EXPECT_FALSE(result.failures[1].is_unhandled_error);
  EXPECT_TRUE(result.failures[2].is_unhandled_error);
}

TEST(FaultSearch, AnUnhandledErrorFailsTheTest) {
  const SearchResult result = SearchOf([](Store& store) {
                                return ProgramEnd{.code = store.PutFails("fixture") ? 1 : 0};
                              }).Sweep();
  EXPECT_EQ(result.verdict, Verdict::kFailed);
  ASSERT_EQ(result.failures.size(), 1U);
  EXPECT_TRUE(result.failures[0].is_unhandled_error);
}

TEST(FaultSearch, SeedsReportAnUnhandledErrorOnceDespiteTheCleanupAfterIt) {
  const SearchResult result =
      SearchOf([](Store& store) {
        return store.PutFails("fixture") ? store.FailCheck("no fixture") : ProgramEnd();
      }).Sweep();
  ASSERT_EQ(result.failures.size(), 1U);
  EXPECT_TRUE(result.failures[0].is_unhandled_error);
}

TEST(FaultSearch, NeverBlamesAFaultForAFlakyProgram) {
  for (int period = 2; period <= 30; ++period) {
    const Program program = [period](Store& store) {
      return store.run_number % period == 0 ? (WriteFourKeys(store), store.FailCheck("luck"))
                                            : WriteFourKeys(store);
    };
    for (const SearchResult& result :
         {SearchOf(program).Sweep(), SearchOf(program).TrySeeds(1, 40)}) {
      ASSERT_FALSE(result.failures.empty()) << period;
      EXPECT_FALSE(result.failures[0].reproduced) << period;
      if (period > 15) continue;
      EXPECT_TRUE(result.is_flaky) << period;
      EXPECT_EQ(result.verdict, Verdict::kFailsWithoutFaults) << period;
    }
  }
}

TEST(FaultSearch, SpendsTheBudgetOnCheapFaultsAndListsTheRest) {
  int runs = 0;
  const SearchResult result = SearchOf(
                                  [&](Store& store) {
                                    ++runs;
                                    return WriteFourKeys(store);
                                  },
                                  seconds(12))
                                  .Sweep();
  EXPECT_EQ(runs, 12);
  EXPECT_EQ(result.verdict, Verdict::kInconclusive);
  EXPECT_EQ(
      Headline(result),
      "INCONCLUSIVE: 10 runs passed with faults. 2 fault shapes were not tried. The search is "
      "unfinished.");
  const Json left = VerdictToJson(result, {})["coverage"]["left"];
  ASSERT_FALSE(left.empty());
  for (const Json& one : left) {
    EXPECT_NE(one["fault"], "lost-reply");
    EXPECT_EQ(one["reason"], "budget");
  }
}

TEST(FaultSearch, HardShapesFollowTheMildOnesUnlessThoseFindABug) {
  for (const bool has_bug : {false, true}) {
    std::vector<bool> were_hard;
    const Program program = [&](Store& store) {
      were_hard.push_back(store.plan.MayHave(kSlowLong));
      return has_bug ? Charge(store) : WriteFourKeys(store);
    };
    const SearchResult result = SearchOf(program, seconds(1000), {kLostReply, kSlowLong}).Sweep();
    EXPECT_TRUE(std::is_sorted(were_hard.begin(), were_hard.end()));
    EXPECT_EQ(result.injected[kSlowLong], has_bug ? 0U : 4U);
    EXPECT_EQ(result.coverage->not_started.size(), has_bug ? 1U : 0U);
  }
}

TEST(FaultSearch, QuickHardShapesInterruptTheSeedsAndAWrongResultEndsTheSearch) {
  int runs = 0;
  const Program program = [&runs](Store& store) {
    ++runs;
    return store.Put("key") == kLateLast ? store.FailCheck("overwritten") : ProgramEnd();
  };
  const SearchResult result =
      SearchOf(program, seconds(50), {kLostReply, kLateLast, kSlowLong}).Sweep();
  EXPECT_EQ(FirstCauses(result), Strings{"late/last on put key"});
  EXPECT_EQ(result.injected[kSlowLong], 0U);
  EXPECT_LE(runs, 20);
}

TEST(FaultSearch, ListsCallsThatDoNotRecur) {
  const SearchResult result = SearchOf([](Store& store) {
                                if (store.run_number <= 2) store.Put("rare");
                                return WriteFourKeys(store);
                              }).Sweep();
  const Json coverage = VerdictToJson(result, {})["coverage"];
  EXPECT_EQ(coverage["tried"], 12);
  EXPECT_EQ(coverage["total"], 15);
  EXPECT_EQ(coverage["left"][0]["reason"], "not_reached");
  EXPECT_TRUE(Headline(result).ends_with(" 3 fault shapes were not tried.")) << Headline(result);
}

TEST(FaultSearch, ACallThatWasMissedOnceStillNeedsItsMildShape) {
  const Program program = [](Store& store) {
    if (store.run_number != 3) store.Put("rare");
    store.Put("usual");
    return ProgramEnd();
  };
  EXPECT_EQ(SearchOf(program, seconds(4), {kSlow}).Sweep().verdict, Verdict::kInconclusive);
  EXPECT_EQ(SearchOf(program, seconds(5), {kSlow}).Sweep().verdict, Verdict::kPassed);
}

TEST(FaultSearch, TheHeadlineNamesTheFaultsThatAReplayHasMissed) {
  const auto at = [](const char* key) { return Fault{kSlow, 1, 0, {{"put", key}}}; };
  EXPECT_EQ(Headline(SearchOf(WriteFourKeys).Replay({at("w"), at("absent")})),
            "PASSED: 1 run passed with faults. 1 fault shape was not tried.");
}

TEST(FaultSearch, DroppedCallsLeaveTheSearchUnfinished) {
  const SearchResult result = SearchOf([](Store& store) {
                                store.Put("last");
                                store.run.calls.back().number = 300'000;
                                return ProgramEnd();
                              }).Sweep();
  EXPECT_EQ(result.verdict, Verdict::kInconclusive);
  EXPECT_TRUE(Headline(result).ends_with("unfinished.")) << Headline(result);
}

TEST(FaultSearch, TheHeadlineOfAFailureCountsTheRunsThatGaveUp) {
  const SearchResult result = SearchOf([](Store& store) {
                                if (store.PutFails("fixture")) return ProgramEnd{.code = kGaveUp};
                                return Charge(store);
                              }).Sweep();
  EXPECT_EQ(Headline(result),
            "FAILED with 1 fault (lost-reply on put account). 2 other runs gave up.");
}

TEST(FaultSearch, AnInterruptedSearchKeepsItsFailuresAndNeverPasses) {
  for (const bool has_bug : {false, true}) {
    const SearchResult result = SearchOf([has_bug](Store& store) {
                                  if (store.run_number == 6) throw Interrupted();
                                  return has_bug ? Charge(store) : WriteFourKeys(store);
                                }).Sweep();
    EXPECT_TRUE(result.was_interrupted);
    EXPECT_EQ(result.verdict, has_bug ? Verdict::kFailed : Verdict::kInconclusive);
  }
}

TEST(FaultSearch, AFailureThatNoReplayRepeatsIsUnconfirmedAndTheSearchContinues) {
  for (const bool has_bug : {false, true}) {
    const SearchResult result = SearchOf([has_bug](Store& store) {
                                  WriteFourKeys(store);
                                  if (store.run_number == 3) return store.FailCheck("luck");
                                  return has_bug ? Charge(store) : ProgramEnd();
                                }).Sweep();
    EXPECT_EQ(result.verdict, has_bug ? Verdict::kFailed : Verdict::kInconclusive);
    EXPECT_TRUE(Headline(result).starts_with(has_bug ? "FAILED" : "INCONCLUSIVE: 1 failure"));
    EXPECT_TRUE(FormatVerdict(result, {}).contains("UNCONFIRMED failure with 1 fault"));
    EXPECT_EQ(result.coverage->tried, result.coverage->total());
  }
}

TEST(FaultSearch, ABugIsConfirmedAfterManyFailuresThatLookAlike) {
  std::set<std::string> has_failed;
  const SearchResult result =
      SearchOf([&](Store& store) {
        for (const char* key : {"w", "x", "y", "z"}) {
          if (store.Put(key) == kLostReply && has_failed.insert(key).second)
            return store.FailCheck("wrong");
        }
        return store.Put("last") == kLostReply ? store.FailCheck("wrong") : ProgramEnd();
      }).Sweep();
  EXPECT_EQ(result.verdict, Verdict::kFailed);
  EXPECT_EQ(FirstCauses(result), Strings{"lost-reply on put last"});
}

TEST(FaultSearch, AWrongResultLeavesAnEighthOfTheBudgetForMore) {
  int runs = 0;
  const Program program = [&runs](Store& store) {
    ++runs;
    const ProgramEnd end = Charge(store);
    for (char key = 'g'; key <= 'z'; ++key) store.Put({key});
    return end;
  };
  const SearchResult result = SearchOf(program, seconds(80)).Sweep();
  EXPECT_EQ(result.verdict, Verdict::kFailed);
  EXPECT_EQ(runs, 19);  // two without faults, the failure, six to confirm it, and ten more
}

TEST(FaultSearch, APauseOfAHolderIsFirstAndTheLibraryIsLast) {
  Strings order;
  const Program program = [&order](Store& store) {
    store.Put("session");
    store.run.calls.back().text.is_library = true;
    store.Put("data");
    store.run.calls.back().candidates.push_back({kPause});
    if (store.plan.listed().size() == 1) order.push_back(Describe(store.plan.listed()[0]));
    return ProgramEnd();
  };
  const std::vector kinds = {kLostReply, kPause, kSlowLong};
  EXPECT_EQ(SearchOf(program, seconds(1000), kinds).Sweep().verdict, Verdict::kPassed);
  EXPECT_EQ(order, (Strings{"pause on put data", "lost-reply on put data", "slow/long on put data",
                            "lost-reply on put session", "slow/long on put session"}));
  const SearchResult unfinished = SearchOf(program, seconds(4), kinds).Sweep();
  EXPECT_EQ(unfinished.verdict, Verdict::kPassed);
  EXPECT_TRUE(FormatVerdict(unfinished, {}).contains("--jobs"));
}

TEST(FaultSearch, APassNeedsTheFaultsThatMisleadAnObserverOfALock) {
  const Program program = [](Store& store) {
    store.Put("leader");
    store.run.calls.back().text.is_library = true;
    store.run.calls.back().candidates = {{kStale}, {kBrokenWatch}};
    return ProgramEnd();
  };
  const std::vector kinds = {kStale, kBrokenWatch};
  EXPECT_EQ(SearchOf(program, seconds(3), kinds).Sweep().verdict, Verdict::kInconclusive);
  EXPECT_EQ(SearchOf(program, seconds(4), kinds).Sweep().verdict, Verdict::kPassed);
}

TEST(FaultSearch, TheVerdictCountsHandoversAndListsHoldersWithoutAPause) {
  for (const std::uint64_t handovers : {0U, 1U}) {
    const Program program = [handovers](Store& store) {
      store.run.holdings = {{"lock", handovers, true}, {"service"}};
      return WriteFourKeys(store);
    };
    const SearchResult result = SearchOf(program, seconds(1000), {kSlow, kPause}).Sweep();
    EXPECT_EQ(Headline(result).ends_with("No lock, election or lease changed hands."),
              handovers == 0);
    EXPECT_TRUE(
        FormatVerdict(result, {}).contains(std::to_string(handovers) + " of 2 changed hands"));
    EXPECT_EQ(VerdictToJson(result, {})["coverage"]["left"],
              Json::parse(R"([{"fault":"pause","site":"service","reason":"no_pause"}])"));
  }
}

TEST(FaultSearch, JobsShareTheSearchButAFailureMustRepeatAlone) {
  for (const bool fails_alone : {false, true}) {
    std::size_t most = 0;
    const auto run_one = [fails_alone](const FaultPlan& plan, bool is_alone) {
      Store store{plan, 0};
      WriteFourKeys(store);
      return Trial{fails_alone || !is_alone ? Charge(store) : (store.Put("account"), ProgramEnd()),
                   store.run};
    };
    const SearchHost host{
        [&](const FaultPlan& plan, const std::string&) { return run_one(plan, true); },
        [] { return seconds(0); },
        [&](const std::vector<PlannedRun>& runs) {
          most = std::max(most, runs.size());
          std::vector<Trial> trials;
          trials.reserve(runs.size());
          for (const PlannedRun& run : runs) trials.push_back(run_one(run.plan, false));
          return trials;
        }};
    const SearchResult result =
        Search(host, {.infers_give_ups = false, .jobs = 3}, {kLostReply, kSlow}).Sweep();
    EXPECT_EQ(most, 3U);
    EXPECT_EQ(result.coverage->tried, 10U);
    EXPECT_EQ(result.verdict, fails_alone ? Verdict::kFailed : Verdict::kInconclusive);
  }
}

}  // namespace
}  // namespace quorate::tools::app_test::fault_search_test
