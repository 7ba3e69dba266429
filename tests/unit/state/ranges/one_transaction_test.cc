// From feature::kOneTransaction on, a range transaction does all that a plain one does.
#include "storage/state/watch/watch_page.h"
#include "tests/support/parsed_pages.h"
#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::range_commands::one_transaction_test {
namespace {

wire::RangeOperation AppendOp(const std::string& key, const std::string& suffix) {
  wire::RangeOperation operation = PutOp(key, suffix);
  operation.mutable_put()->set_update(wire::RangePut::APPEND);
  return operation;
}

wire::Command WithAllowance(std::uint32_t allowance, wire::Command command) {
  command.set_allowance(allowance);
  return command;
}

class OneTransactionTest : public RangeCommandTest {
 protected:
  void SetUp() override {
    RangeCommandTest::SetUp();
    SetFeatureVersion(feature::kOneTransaction);
  }

  // What a watcher of all keys receives for one entry, as KEY=VALUE or -KEY.
  Names EventsAt(raft::Index index) {
    wire::WatchPage page;
    EXPECT_TRUE(FillDurablePage(db_->changes(), *db_->View(), {"", "", false, SkippedChanges()},
                                index - 1, index, page, {}));
    Names events;
    for (const auto& change : page.changes()) {
      events.push_back(change.deleted() ? "-" + change.key() : change.key() + "=" + change.value());
    }
    return events;
  }
};

TEST_F(OneTransactionTest, ThePreviousVersionRejectsRepeatedWritesAndBlindPuts) {
  Open("previous");
  SetFeatureVersion(feature::kOneTransaction - 1);
  EXPECT_EQ(OutcomeOf(Do({PutOp("k"), PutOp("k")})), Outcome::kRejected);
  EXPECT_EQ(OutcomeOf(Do({DeleteOp(Key("k")), PutOp("k")})), Outcome::kRejected);
  EXPECT_EQ(OutcomeOf(Blind({PutOp("k")})), Outcome::kRejected);
}

TEST_F(OneTransactionTest, EachOperationSeesTheWritesBeforeIt) {
  Must(PutCommand("k", "old"));
  const auto result =
      Transact(Do({PutOp("k", "1"), ReadOp(Key("k")), DeleteOp(Under("k"), true),
                   DeleteOp(Key("k")), ReadOp(Key("k")), PutOp("k", "2"), PutOp("k", "3")}));
  std::vector<std::uint64_t> counts;
  for (const auto& one : result.results()) counts.push_back(one.count());
  EXPECT_EQ(counts, (std::vector<std::uint64_t>{1, 1, 1, 0, 0, 0, 1}));
  EXPECT_EQ(result.results(1).items(0).value(), "1");
  EXPECT_EQ(result.results(2).items(0).value(), "1");
  EXPECT_EQ(Value("k"), "3");
}

TEST_F(OneTransactionTest, WatchersGetOneChangeForEachKeyInTheOrderOfItsLastChange) {
  Must(HistoryOnCommand("h"));
  for (const std::string prefix : {"h", "n"}) {
    Must(Do({PutOp(prefix + "back"), PutOp(prefix + "gone")}));
    const raft::Index index =
        Must(Do({PutOp(prefix + "z", "1"), DeleteOp(Key(prefix + "back")), PutOp(prefix + "never"),
                 PutOp(prefix + "gone"), DeleteOp(Between(prefix + "g", prefix + "o")),
                 PutOp(prefix + "back", "2"), PutOp(prefix + "z", "3")}));
    EXPECT_EQ(EventsAt(index), (Names{"-" + prefix + "gone", prefix + "back=2", prefix + "z=3"}));
  }
  EXPECT_EQ(HeadOf("hz").version, 1);
  EXPECT_EQ(HeadOf("hback").version, 2);
}

TEST_F(OneTransactionTest, OnlyTheLastWriteLeavesIndexRows) {
  Must(GrantCommand(1));
  Must(GrantCommand(2));
  const std::size_t rows = CountRows("lease/");
  Must(Do({PutOp("k", "", 1)}));
  Must(Do({PutOp("k", "", 2), PutOp("k"), PutOp("new", "", 1), DeleteOp(Key("new"))}));
  EXPECT_EQ(CountRows("lease/"), rows);
}

TEST_F(OneTransactionTest, BlindPutsReadOnlyKeysThatHaveHistory) {
  Must(HistoryOnCommand("h"));
  Must(Do({PutOp("h"), PutOp("n")}));
  wire::RangeOperation expiring = PutOp("n", "last");
  expiring.mutable_put()->set_ttl_us(kSecond);
  const Applied applied = Apply(Blind({PutOp("n"), PutOp("h"), PutOp("h", "last"), expiring}));
  EXPECT_EQ(applied.work.rows_read, 1);
  const wire::WriteResult result = ResultOf(applied);
  ASSERT_EQ(result.range_transaction().results_size(), 4);
  for (const auto& one : result.range_transaction().results()) EXPECT_EQ(one.count(), 0);
  EXPECT_EQ(EventsAt(applied.index), (Names{"h=last", "n=last"}));
  EXPECT_EQ(HeadOf("h").version, 2);
  EXPECT_NE(HeadOf("n").deadline_us, 0);
}

TEST_F(OneTransactionTest, APutDoesNotPayForTheValueThatItReplaces) {
  Must(PutCommand("k", std::string(wire::kMaxValueBytes, 'v')));
  const auto result = Transact(WithAllowance(8, Do({PutOp("k", "short"), ReadOp(Key("k"))})));
  EXPECT_EQ(result.results(0).count(), 1);
  EXPECT_EQ(result.results(1).items(0).value(), "short");
}

TEST_F(OneTransactionTest, FewNamedKeysMayExceedTheVisitedBytes) {
  Must(PutCommand("k", std::string(wire::kMaxValueBytes - 1'000, 'v')));
  std::vector<wire::RangeCompare> compares(wire::kMaxTransactionParts, CountIs(Key("k"), 1));
  EXPECT_EQ(OutcomeOf(If(compares)), Outcome::kDone);
  EXPECT_EQ(OutcomeOf(Do(Operations(wire::kMaxTransactionParts, AppendOp("k", "v")))),
            Outcome::kDone);
  EXPECT_EQ(OutcomeOf(If(compares, {PutOp("other")})), Outcome::kTooMuchVisited);
  compares.front() = CountIs(Under("k"), 1);
  EXPECT_EQ(OutcomeOf(If(compares)), Outcome::kTooMuchVisited);
}

TEST_F(OneTransactionTest, WritesBeyondTheVisitedBytesKeepTheirHistory) {
  Must(HistoryOnCommand("h"));
  const std::string old(wire::kMaxValueBytes - 1, 'v');
  const raft::Index before = Must(Do({PutOp("h1", old)})) + 2;
  Must(PutCommand("h2", old));
  Must(PutCommand("n", old));
  const std::vector<wire::RangeCompare> compares(100, CountIs(Key("n"), 1));
  const raft::Index index = Must(If(compares, {AppendOp("h1", "+"), AppendOp("h2", "+"),
                                               DeleteOp(Key("h2")), AppendOp("n", "+")}));
  EXPECT_TRUE(EventsAt(index).front() == "h1=" + old + "+");
  EXPECT_EQ(AllKeys(), (Names{"h1", "n"}));
  EXPECT_EQ(HeadOf("h1").version, 2);
  for (const char* key : {"h1", "h2"}) {
    EXPECT_TRUE(Transact(Do({ReadOp(Key(key), before)})).results(0).items(0).value() == old);
  }
}

}  // namespace
}  // namespace quorate::storage::range_commands::one_transaction_test
