// Runs that give up, faults in recovery code, and hangs, against simulated test suites.
#include <gtest/gtest.h>

#include <map>

#include "client/testing/faults/notation.h"
#include "tools/app_test/verdict_report.h"

namespace quorate::tools::app_test::suite_search_test {
namespace {

namespace internal = testing::internal;
using enum FaultKind;
using std::chrono::seconds;

struct ConnectionError : std::exception {};

// A store whose calls throw ConnectionError when they get a fault other than `slow`.
class Store {
 public:
  Store(const FaultPlan& plan, int run) : run_number(run), log_(plan) {}

  void Put(const std::string& key, const std::string& value) {
    CallRecord& call = Begin("put", key, {kLostReply, kLostRequest, kSlow});
    call.text.detail = internal::ShowValue(value);
    if (!call.Has(kLostRequest)) values_[key] = value;
    End(call, "ok");
  }
  std::string Get(const std::string& key) {
    CallRecord& call = Begin("get", key, {kFailedRead, kSlow});
    call.kind = internal::CallKind::kRead;
    End(call, internal::ShowItem(key, values_[key], call.number));
    return values_[key];
  }
  RunRecord Record() const { return log_.Record(); }

  const int run_number;

 private:
  CallRecord& Begin(const char* operation, const std::string& key,
                    std::initializer_list<FaultKind> kinds) {
    const auto call = log_.Add({"client", operation, key}, /*is_minor=*/false);
    for (const FaultKind kind : kinds) log_.Offer(*call, {kind});
    call->released_at = call->at;
    return *call;
  }
  static void End(CallRecord& call, const std::string& answer) {
    call.is_lost = call.fault && !call.Has(kSlow);
    call.is_dropped = call.is_lost && !call.Has(kLostReply);
    if (!call.is_dropped) call.answer = {answer, internal::Answer::Status::kOk};
    if (call.is_lost) throw ConnectionError();
  }

  internal::CallLog log_;
  std::map<std::string, std::string> values_;
};

using Case = std::function<bool(Store&)>;

template <typename Call>
bool Succeeds(const Call& call) {
  try {
    call();
    return true;
  } catch (const ConnectionError&) {
    return false;
  }
}

template <typename Call>
void Retry(const Call& call) {
  while (!Succeeds(call)) continue;
}

// Each run takes one simulated second. As a test runner does, it continues after a failed case.
Search SearchOf(const std::vector<Case>& cases, SearchLimits limits = {seconds(10'000)},
                const ProgramEnd& failure = {.code = 1}, bool infers_give_ups = true,
                std::vector<FaultKind> kinds = {kLostReply, kLostRequest, kFailedRead, kSlow}) {
  const auto runs = std::make_shared<int>(0);
  const auto run = [=](const FaultPlan& plan, const std::string&) {
    Store store(plan, ++*runs);
    bool passes = true;
    for (const Case& one : cases) {
      bool holds = false;
      passes = Succeeds([&] { holds = one(store); }) && holds && passes;
    }
    return Trial{passes ? ProgramEnd() : failure, store.Record()};
  };
  limits.infers_give_ups = infers_give_ups;
  return {{run, [runs] { return seconds(*runs); }}, limits, std::move(kinds)};
}

bool Cart(Store& store) {
  store.Put("fixture", "ready");
  store.Put("cart", "tea");
  return store.Get("cart") == "tea";
}

bool Login(Store& store) {
  const std::string token = "random " + std::to_string(store.run_number);
  store.Put("fixture", "ready");
  // By chance, the random part is sometimes only a number.
  const std::string key =
      "login/cart" + std::to_string(store.run_number) + (store.run_number % 7 == 0 ? "" : "x");
  Retry([&] { store.Put(key, token); });
  return store.Get(key) == token;
}

bool AfterCart(Store& store) {
  return store.Get("cart") == "tea";
}

bool Polls(Store& store) {
  for (int poll = 0; poll <= store.run_number % 5; ++poll) store.Get("status");
  return true;
}

std::string FirstCause(const SearchResult& result) {
  return result.failures.empty() ? "none" : result.failures.front().causes.front();
}

bool Says(const SearchResult& result, const std::string& words) {
  return FormatVerdict(result, {}).find(words) != std::string::npos;
}

TEST(SuiteSearch, ACorrectSuiteOnlyGivesUp) {
  const std::vector<Case> suite = {Cart, Login, Polls, AfterCart};
  for (const SearchResult& result : {SearchOf(suite).Sweep(), SearchOf(suite).TrySeeds(1, 60)}) {
    EXPECT_NE(result.verdict, Verdict::kFailed) << FormatVerdict(result, {});
    EXPECT_GT(result.gave_up, 0U);
  }
  const SearchResult result = SearchOf(suite).Sweep();
  EXPECT_EQ(result.verdict, Verdict::kPassed);
  EXPECT_TRUE(Says(result, "more that gave up"));
  EXPECT_TRUE(Says(result, "\n  put fixture: "));
}

TEST(SuiteSearch, ASearchIsInconclusiveIfEveryRunGivesUp) {
  const auto search = [] {
    return SearchOf({Cart}, {seconds(1000)}, {.code = 1}, true, {kLostReply});
  };
  const SearchResult result = search().Sweep();
  EXPECT_EQ(result.verdict, Verdict::kInconclusive);
  const std::string runs = std::to_string(result.gave_up);
  EXPECT_TRUE(Says(result, "INCONCLUSIVE: 0 runs passed with faults, " + runs + " gave up (" +
                               runs + " by failing at the injected error).\n"));
  EXPECT_TRUE(Says(result, "use --ci=false"));
  const Fault gives_up{kLostReply, 1, 0, internal::Site{"put", "cart"}};
  EXPECT_EQ(search().Replay({gives_up}).verdict, Verdict::kInconclusive);
}

TEST(SuiteSearch, OnlyALaterTestMayMissTheWriteThatFollowsAFailedRead) {
  const Case copies = [](Store& store) {
    store.Put("cart", store.Get("menu") + "tea");
    return true;
  };
  const SearchResult result = SearchOf({copies, AfterCart}).Sweep();
  EXPECT_EQ(result.verdict, Verdict::kPassed) << FormatVerdict(result, {});
  const Case skips = [](Store& store) {
    if (Succeeds([&] { store.Get("menu"); })) store.Put("cart", "tea");
    return AfterCart(store);
  };
  EXPECT_EQ(FirstCause(SearchOf({skips}).Sweep()), "failed-read on get menu");
}

TEST(SuiteSearch, ATestThatDependsOnAnotherDoesNotHideItsOwnBug) {
  const Case starts = [](Store& store) {
    store.Put("menu", "tea");
    store.Put("log", "a");
    return true;
  };
  const Case appends = [](Store& store) {
    std::string log;
    Succeeds([&] { log = store.Get("log"); });
    store.Put("log", log + "b");
    return store.Get("log") == "ab";
  };
  EXPECT_EQ(FirstCause(SearchOf({starts, appends}).Sweep()), "failed-read on get log");
}

TEST(SuiteSearch, AHangInAnAdditionalRunIsAFailure) {
  const auto run = [](const FaultPlan& plan, const std::string&) {
    Store store(plan, 0);
    if (Succeeds([&] { store.Put("order", "paid"); })) return Trial{{}, store.Record()};
    const bool hangs = store.Record().calls.front().is_dropped;
    return Trial{{hangs ? ProgramEnd::Kind::kHung : ProgramEnd::Kind::kExited, 1}, store.Record()};
  };
  Search search({run, [] { return seconds(0); }}, {}, {kLostReply});
  EXPECT_EQ(FirstCause(search.Sweep()), "lost-request on put order");
}

TEST(SuiteSearch, WithoutTheInferenceAnUnhandledErrorFails) {
  const SearchResult result = SearchOf({Cart}, {seconds(1000)}, {.code = 1}, false).Sweep();
  EXPECT_EQ(result.verdict, Verdict::kFailed);
  EXPECT_TRUE(result.failures.at(0).looks_given_up);
}

TEST(SuiteSearch, AHangOrACrashHasNotGivenUp) {
  using Kind = ProgramEnd::Kind;
  for (const ProgramEnd& end : {ProgramEnd{Kind::kHung}, ProgramEnd{Kind::kSignalled, 6},
                                ProgramEnd{Kind::kExited, 139}, ProgramEnd{Kind::kExited, 124}}) {
    EXPECT_EQ(SearchOf({Cart}, {seconds(1000)}, end).Sweep().verdict, Verdict::kFailed);
  }
  EXPECT_EQ(SearchOf({Cart}, {seconds(1000)}, {.code = 2}).Sweep().verdict, Verdict::kPassed);
}

TEST(SuiteSearch, AProgramThatContinuesAfterTheErrorHasFailed) {
  const Case retries = [](Store& store) {
    Retry([&] { store.Put("log", store.Get("log") + "x"); });
    return store.Get("log") == "x";
  };
  const Case ignores = [](Store& store) {
    Succeeds([&] { store.Put("order", "paid"); });
    return store.Get("order") == "paid";
  };
  const Case takes_for_rejected = [](Store& store) {
    return Succeeds([&] { store.Put("order", "paid"); }) == (store.Get("order") == "paid");
  };
  const Case takes_for_empty = [](Store& store) {
    Retry([&] { store.Put("list", "a"); });
    std::string list;
    Succeeds([&] { list = store.Get("list"); });
    Retry([&] { store.Put("copy", list + "b"); });
    return list == "a";
  };
  for (const auto& [bug, cause] : {std::pair(retries, "lost-reply on put log"),
                                   std::pair(ignores, "lost-request on put order"),
                                   std::pair(takes_for_rejected, "lost-reply on put order"),
                                   std::pair(takes_for_empty, "failed-read on get list")}) {
    EXPECT_EQ(FirstCause(SearchOf({Cart, bug, Login}).Sweep()), cause);
  }
}

TEST(SuiteSearch, ATestThatGivesUpDoesNotHideTheFailureOfAnother) {
  const Case ignores = [](Store& store) {
    Succeeds([&] { store.Put("order", "paid"); });
    return store.Get("order") == "paid";
  };
  const Fault gives_up{kLostReply, 1, 0, internal::Site{"put", "cart"}};
  const Fault fails{kLostRequest, 1, 0, internal::Site{"put", "order"}};
  EXPECT_EQ(SearchOf({Cart, ignores}).Replay({gives_up}).gave_up, 1U);
  EXPECT_EQ(SearchOf({Cart, ignores}).Replay({gives_up, fails}).verdict, Verdict::kFailed);
  EXPECT_EQ(SearchOf({ignores, Cart}).Replay({fails, gives_up}).verdict, Verdict::kFailed);
}

TEST(SuiteSearch, AnUnfinishedSearchNamesABudgetThatSuffices) {
  const Case writes = [](Store& store) {
    for (char key = 'g'; key <= 'z'; ++key) Retry([&] { store.Put({key}, "v"); });
    return true;
  };
  const SearchResult result = SearchOf({writes}, {seconds(10)}).Sweep();
  EXPECT_EQ(result.verdict, Verdict::kInconclusive);
  const std::string report = FormatVerdict(result, {});
  EXPECT_LT(report.find("unfinished"), report.find('\n'));
  ASSERT_TRUE(result.needed_budget);
  EXPECT_EQ(SearchOf({writes}, {*result.needed_budget}).Sweep().verdict, Verdict::kPassed);
}

TEST(SuiteSearch, ARecoveryGetsFaultsAtAKeyThatWasUsedBefore) {
  const Case bug = [](Store& store) {
    for (int count = 0; count < 30; ++count) Retry([&] { store.Get("order"); });
    if (Succeeds([&] { store.Put("order", "paid"); })) return true;
    const auto read = [&] { store.Get("order"); };
    return Succeeds(read);
  };
  const SearchResult result = SearchOf({bug}, {seconds(1000)}, {.code = 1}, false).Sweep();
  EXPECT_EQ(FirstCause(result), "lost-reply on put order, then failed-read on get order");
}

// Writes ten keys. After a lost request it takes `delay`, and the timeout is a minute.
SearchResult SweepWithDelay(seconds delay, int& timeouts) {
  auto now = std::chrono::milliseconds(0);
  const auto run = [&](const FaultPlan& plan, const std::string&) {
    Store store(plan, 0);
    bool is_delayed = false;
    for (char key = 'g'; key < 'q'; ++key)
      is_delayed = !Succeeds([&] { store.Put({key}, "v"); }) || is_delayed;
    const std::chrono::milliseconds wanted = is_delayed ? delay : seconds(1);
    const std::chrono::milliseconds limit = plan.patience.value_or(seconds(60));
    now += std::min(wanted, limit);
    if (wanted < limit) return Trial{{}, store.Record(), wanted};
    if (!plan.patience) ++timeouts;
    return Trial{{ProgramEnd::Kind::kHung}, store.Record(), limit, plan.patience.has_value()};
  };
  return Search({run, [&now] { return now; }}, {seconds(300)}, {kLostRequest}).Sweep();
}

TEST(SuiteSearch, OnlyOneHangCostsTheWholeTimeoutAndABackoffIsNone) {
  int timeouts = 0;
  EXPECT_EQ(SweepWithDelay(seconds(25), timeouts).verdict, Verdict::kPassed);
  const SearchResult result = SweepWithDelay(seconds(1000), timeouts);
  EXPECT_EQ(timeouts, 1);
  ASSERT_EQ(result.failures.size(), 1U);
  EXPECT_TRUE(result.failures[0].reproduced);
  EXPECT_FALSE(result.failures[0].trial.is_cut_short);
  EXPECT_EQ(result.coverage->tried, 10U);
}

}  // namespace
}  // namespace quorate::tools::app_test::suite_search_test
