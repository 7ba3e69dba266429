// Traces, explanations and hints, without a server. The calls have facts but no text.
#include <gtest/gtest.h>

#include <string>

#include "client/testing/faults/notation.h"
#include "client/testing/faults/report.h"
#include "client/testing/relay/json_view.h"

namespace quorate::testing::internal::testing_explanation_test {
namespace {

using Status = Answer::Status;

class TestingHints : public ::testing::Test {
 public:
  TestingHints() { run.calls.reserve(1000); }  // The tests keep references.

  static KeySet Only(const char* key) { return KeysIn(RangeOfKey(key)); }
  static CallRecord& With(FaultKind kind, CallRecord& call) {
    call.fault = Fault{kind};
    return call;
  }

  CallRecord& Add(CallKind kind, const RequestFacts& facts, std::uint64_t index) {
    const std::chrono::seconds at(run.calls.size());
    return run.calls.emplace_back(
        CallRecord{.number = run.calls.size() + 1,
                   .kind = kind,
                   .at = at,
                   .text = {.client = "", .operation = "", .facts = facts},
                   .answer = {"", Status::kOk, index},
                   .site = {std::to_string(static_cast<int>(kind))},
                   .released_at = at});
  }
  CallRecord& Write(const char* key, std::uint64_t value, std::uint64_t index) {
    CallRecord& call = Add(CallKind::kWrite, {.written = Only(key), .fingerprint = value}, index);
    call.site.key = key;
    return call;
  }
  CallRecord& Read(const char* key, std::uint64_t index) {
    CallRecord& call = Add(CallKind::kRead, {.read = Only(key)}, index);
    call.site.key = key;
    return call;
  }
  CallRecord& Start(std::optional<std::uint64_t> position) {
    return Add(CallKind::kWatchStart, {.read = Only("k"), .position = position}, 0);
  }
  CallRecord& Changes(std::initializer_list<std::uint64_t> indexes) {
    ChangeList changes;
    for (const std::uint64_t index : indexes) changes.Add("k", index, "");
    CallRecord& call = Add(CallKind::kWatchMessage, {}, 0);
    call.answer = changes.ToAnswer();
    return call;
  }

  std::string Hint() const { return ReportOf(run).explanations.begin()->second.hint; }
  ::testing::AssertionResult Hints(const char* words) const {
    return ::testing::AssertionResult(Hint().find(words) != std::string::npos) << Hint();
  }

  RunRecord run;
};

TEST_F(TestingHints, ARemedySuitsThePortAndIsNotInUse) {
  CallRecord& first = With(FaultKind::kLostReply, Write("k", 1, 5));
  CallRecord& repeat = Write("k", 1, 6);
  EXPECT_TRUE(Hints("send one idempotency key"));
  first.text.facts.is_deduplicated = true;
  EXPECT_TRUE(Hints("not a new ID"));
  first.text.port = Port::kEtcd;
  EXPECT_TRUE(Hints("marker"));
  EXPECT_FALSE(Hints("dempotency"));
  repeat.answer.status = Status::kRepeated;
  EXPECT_EQ(Hint(), "");
}

TEST_F(TestingHints, ARetryConflictsWithItselfUnlessTheProgramUsesAMarker) {
  CallRecord& read = Read("k", 4);
  CallRecord& first = With(FaultKind::kLostReply, Write("k", 1, 5));
  first.text.facts.compared = Only("k");
  first.text.facts.written.Add(RangeOfKey("marker"));
  CallRecord& repeat = Write("k", 1, 5);
  repeat.text = first.text;
  repeat.answer.status = Status::kConditionFalse;
  EXPECT_TRUE(Hints("#3 repeats #2"));
  read.text.facts.read = Only("other");
  EXPECT_EQ(Hint(), "");
  read.text.facts.read = Only("k");
  Read("marker", 5);
  EXPECT_EQ(Hint(), "");
}

TEST_F(TestingHints, ARestartMayRepeatAPutButNotAnIncrement) {
  CallRecord& first = With(FaultKind::kCrash, Write("k", 1, 5));
  Write("k", 1, 6);
  EXPECT_EQ(Hint(), "");
  first.text.facts.accumulates = true;
  EXPECT_TRUE(Hints("both were executed"));
}

TEST_F(TestingHints, AnUnknownOutcomeIsSettledByARepeat) {
  With(FaultKind::kLostRequest, Write("k", 1, 0)).answer = {};
  Write("other", 1, 5);
  EXPECT_TRUE(Hints("without learning the outcome of #1"));
  Write("k", 1, 6);
  EXPECT_EQ(Hint(), "");
}

TEST_F(TestingHints, ARejectionIsAKnownOutcomeUnlessTheWriteMayBeARepeat) {
  CallRecord& write = With(FaultKind::kLostRequestError, Write("k", 1, 0));
  write.answer = {};
  write.error = ImitatedError::kNoLeader;
  Write("other", 1, 5);
  EXPECT_EQ(Hint(), "");
  write.text.facts.is_deduplicated = true;
  EXPECT_TRUE(Hints("without learning the outcome of #1"));
}

TEST_F(TestingHints, ALateWriteFollowsAReadOrOverwrites) {
  With(FaultKind::kLate, Write("k", 1, 7));
  Read("k", 5);
  EXPECT_TRUE(Hints("The read #2 did not show #1"));
  Write("k", 2, 6);
  EXPECT_TRUE(Hints("#1 overwrote the newer write #3"));
}

TEST_F(TestingHints, ARaceNeedsAChangeThatNoConditionCovers) {
  Read("stock", 4);
  CallRecord& write = With(FaultKind::kSlow, Write("order", 1, 6));
  EXPECT_EQ(Hint(), "");
  Write("stock", 2, 5);
  EXPECT_TRUE(Hints("#3 changed stock"));
  write.text.facts.compared = Only("stock");
  EXPECT_EQ(Hint(), "");
  write.text.facts.compared = Only("order");
  EXPECT_TRUE(Hints("#3 changed stock"));
  write.text.facts.compared.MarkPartial();
  EXPECT_EQ(Hint(), "");
}

TEST_F(TestingHints, APauseShowsAMissingFenceOrAnIgnoredExpiry) {
  CallRecord& write = With(FaultKind::kPause, Write("k", 1, 5));
  write.ended_key = "lock";
  EXPECT_TRUE(Hints("after lock had ended"));
  write.text.facts.compared = Only("lock");
  EXPECT_EQ(Hint(), "");
  write.answer.status = Status::kLeaseEnded;
  EXPECT_TRUE(Hints("The reply to #1"));
  Write("lock", 1, 6).claims_keys = true;
  EXPECT_EQ(Hint(), "");
}

TEST_F(TestingHints, AStaleReadGoesBackOrMissesAWrite) {
  Write("k", 1, 5);
  CallRecord& earlier = Read("k", 5);
  With(FaultKind::kStale, Read("k", 4));
  EXPECT_TRUE(Hints("older data than #2"));
  earlier.answer.index = 4;
  EXPECT_TRUE(Hints("missed the write #1"));
}

TEST_F(TestingHints, TwoReadsAreTornOnlyIfBothKeysChanged) {
  Read("a", 4);
  With(FaultKind::kSlow, Read("b", 6));
  Write("a", 1, 5);
  EXPECT_EQ(Hint(), "");
  Write("b", 1, 6);
  EXPECT_TRUE(Hints("between the reads #1 and #2"));
}

TEST_F(TestingHints, AFailedReadThatIsRepeatedGetsNone) {
  With(FaultKind::kFailedRead, Read("k", 0)).answer = {};
  CallRecord& repeat = Read("k", 4);
  Write("k", 1, 5);
  EXPECT_EQ(Hint(), "");
  repeat.answer = {};
  EXPECT_TRUE(Hints("The write #3"));
}

TEST_F(TestingHints, AFailedReadIsNotBlamedOnTheWriteOfAnotherClient) {
  With(FaultKind::kFailedRead, Read("k", 0)).answer = {};
  CallRecord& write = Write("other", 1, 5);
  write.text.client = "other";
  EXPECT_EQ(Hint(), "");
  write.text.facts.written = Only("k");
  EXPECT_TRUE(Hints("The write #2"));
  Read("k", 5);
  EXPECT_EQ(Hint(), "");
}

TEST_F(TestingHints, AFailedWriteIsNotBlamedOnTheCallsOfAnotherClient) {
  Write("k", 1, 4).text.client = "other";
  With(FaultKind::kLate, Write("k", 1, 7));
  Read("k", 4).text.client = "reader";
  Write("other", 1, 5).text.client = "writer";
  EXPECT_EQ(Hint(), "");
  Write("k", 1, 8).text.client = "other";
  EXPECT_EQ(Hint(), "");
}

TEST_F(TestingHints, ARaceNeedsAReadOfTheWriter) {
  CallRecord& read = Read("k", 4);
  With(FaultKind::kSlow, Write("order", 1, 6));
  Write("k", 2, 5).text.client = "other";
  EXPECT_TRUE(Hints("#3 changed k"));
  read.text.client = "other";
  EXPECT_EQ(Hint(), "");
}

TEST_F(TestingHints, APausedWriteNeedsAFenceOnlyIfItIsTheHoldersOrHasARival) {
  Write("lock", 1, 4).claims_keys = true;
  CallRecord& write = With(FaultKind::kPause, Write("k", 1, 7));
  write.ended_key = "lock";
  write.text.client = "other";
  EXPECT_EQ(Hint(), "");
  Write("k", 2, 6);
  EXPECT_TRUE(Hints("after lock had ended"));
}

TEST_F(TestingHints, AWatchIsToldToResumeOnlyIfItDoesNot) {
  Read("k", 4);
  With(FaultKind::kBrokenWatch, Changes({5})).is_lost = true;
  EXPECT_TRUE(Hints("starts the watch again"));
  CallRecord& start = Start(std::nullopt);
  EXPECT_TRUE(Hints("#3 started at the present"));
  start.text.facts.position = 5;
  EXPECT_TRUE(Hints("Advance the position only"));
  start.text.facts.position = 4;
  EXPECT_EQ(Hint(), "");
  Changes({5, 6});
  EXPECT_TRUE(Hints("#4 delivered 2 changes"));
}

TEST_F(TestingHints, ACompactionNeedsANewRead) {
  With(FaultKind::kCompacted, Changes({5})).is_lost = true;
  Start(4).answer.status = Status::kCompacted;
  EXPECT_TRUE(Hints("#2 reported the compaction"));
  Read("k", 7);
  Start(7);
  EXPECT_EQ(Hint(), "");
}

TEST_F(TestingHints, TheNoticeOfAnotherWatcherDoesNotHideARead) {
  With(FaultKind::kCompacted, Changes({5})).is_lost = true;
  Start(4).answer.status = Status::kCompacted;
  CallRecord& second = Start(4);
  second.answer.status = Status::kCompacted;
  Read("k", 7);
  EXPECT_TRUE(Hints("no read of the range followed before #3"));
  second.text.client = "other";
  EXPECT_EQ(Hint(), "");
}

TEST_F(TestingHints, ALagMattersOnlyIfTheProgramActsMeanwhile) {
  Start(4);
  CallRecord& event = With(FaultKind::kDelayedWatch, Changes({5}));
  Write("other", 1, 6);
  EXPECT_EQ(Hint(), "");
  event.released_at = std::chrono::minutes(1);
  EXPECT_TRUE(Hints("sent #3 before it received #2"));
  run.calls.back().text.client = "other";
  EXPECT_EQ(Hint(), "");
}

TEST_F(TestingHints, ALongTraceKeepsTheCitedCallsAndCountsTheOthers) {
  Write("k", 1, 5);
  for (int count = 0; count < 100; ++count) Read("other", 5);
  With(FaultKind::kStale, Read("k", 4));
  EXPECT_EQ(ReportOf(run).calls.front()->number, 1U);
  EXPECT_NE(FormatRun(run).find("... 96 calls not shown"), std::string::npos);
}

TEST_F(TestingHints, AHoldCitesTheRivalWriteAmongManyPolls) {
  With(FaultKind::kPause, Write("k", 1, 6)).released_at = std::chrono::hours(1);
  for (int count = 0; count < 50; ++count) Read("lock", 4);
  Write("k", 2, 5);
  EXPECT_NE(FormatRun(run).find("#52 and 47 more went ahead"), std::string::npos);
}

TEST_F(TestingHints, AHeldReplyIsMarkedIfItMissesTheDeadline) {
  CallRecord& write = With(FaultKind::kSlowLongReply, Write("k", 1, 5));
  write.timeout = std::chrono::seconds(5);
  EXPECT_EQ(FormatRun(run).find("past its deadline"), std::string::npos);
  write.timeout = std::chrono::seconds(1);
  EXPECT_NE(FormatRun(run).find("past its deadline"), std::string::npos);
}

TEST(TestingNotation, BytesCannotImitateTheNotation) {
  EXPECT_EQ(ShowValue("a', b\\\n\x1b"), R"('a\', b\\\x0a\x1b')");
  EXPECT_EQ(ShowRange(Range::Prefix("a")), "a*");
  EXPECT_EQ(ShowRange(RangeOfKey("a*")), "'a*'");
  EXPECT_TRUE(ShowValue(std::string(900, 'x')).ends_with("x'...(900 bytes)"));
  EXPECT_NE(ShowKey(std::string(900, 'x') + "1"), ShowKey(std::string(900, 'x') + "2"));
}

TEST(TestingNotation, WordsKeepValuesWholeAndLoseIndexes) {
  EXPECT_EQ(WordsWithoutNumbers(ShowItem("job/a1", "it's 5", 7) + AtIndex(9)),
            (std::vector<std::string>{"job", R"('it\'s 5')", "at", "index"}));
  EXPECT_EQ(WordsWithoutNumbers("'open\\"), std::vector<std::string>{"'open\\"});
}

TEST(TestingJsonView, ReadsEscapesAndSurvivesTruncation) {
  const std::string text = R"( {"a": ["}\",", {"k": 1}], "k" : "\u00e9\ud83d\ude00\n\\"})";
  EXPECT_EQ(JsonView(text)["k"].Text(), "\xc3\xa9\xf0\x9f\x98\x80\n\\");
  EXPECT_EQ(JsonView(text)["a"].Parts().size(), 2U);
  for (std::size_t size = 0; size < text.size(); ++size) {
    EXPECT_FALSE(JsonView(std::string_view(text).substr(0, size))["k"].IsPresent());
  }
}

}  // namespace
}  // namespace quorate::testing::internal::testing_explanation_test
