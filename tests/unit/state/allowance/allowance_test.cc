// The exact allowances that commands need. They decide what a log does, so a change to any number
// here needs a feature version.
#include <gtest/gtest.h>

#include "storage/state/commands/features.h"
#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::range_commands::allowance_test {
namespace {

wire::Command InChain(std::uint32_t chain, std::uint32_t allowance, wire::Command command) {
  command.set_chain(chain);
  command.set_allowance(allowance);
  return command;
}

class AllowanceTest : public RangeCommandTest {
 protected:
  void SetUp() override {
    RangeCommandTest::SetUp();
    SetFeatureVersion(feature::kAllowances);
  }
  // Executes the command with the smallest allowance that suffices, and returns that.
  std::uint32_t Needed(wire::Command command) {
    for (std::uint32_t allowance = 1; allowance < 1'000; ++allowance) {
      command.set_allowance(allowance);
      const Applied applied = Apply(command);
      if (applied.outcome == Outcome::kDone) return allowance;
      EXPECT_EQ(applied.work.rows_written, 0U);
      if (applied.outcome != Outcome::kDeferred) break;
    }
    return 0;
  }
};

TEST_F(AllowanceTest, PricesOfSingleKeys) {
  EXPECT_EQ(Needed(PutCommand("k", std::string(11'000, 'v'))), 1U) << "it reads nothing";
  EXPECT_EQ(Needed(DeleteCommand("k")), 109U);
  EXPECT_EQ(Needed(IncrementCommand("n", 1)), 24U);
  EXPECT_EQ(Needed(AppendCommand(std::string(320, 'k'), "v")), 34U);
  Must(HistoryOnCommand("h/"));
  EXPECT_EQ(Needed(PutCommand("h/k", "v")), 24U);
}

TEST_F(AllowanceTest, PricesOfTransactionsAndRanges) {
  wire::Command staged;
  *staged.mutable_transaction()->add_then()->mutable_put() =
      PutCommand("k", std::string(1'280, 'v')).put();
  staged.mutable_transaction()->add_then()->set_get("k");
  EXPECT_EQ(Needed(staged), 10U);
  EXPECT_EQ(Needed(If({CountIs(Key("k"), 1)}, {PutOp("k")})), 68U);
  Fill("h/", 10);
  const raft::Index before = Must(HistoryOnCommand("h/"));
  EXPECT_EQ(Needed(Do({DeleteOp(Under("h/"))})), 244U);
  EXPECT_EQ(Needed(Do({ReadOp(Under("h/"), before)})), 48U);
}

TEST_F(AllowanceTest, ACheapWriteDoesNotWaitForAllTheCountsAfterIt) {
  Fill("k/", 800);
  std::vector<wire::Command> commands(20, If({CountIs(Under("k/"), 800)}, {}));
  commands.front() = PutCommand("cheap", "v");
  EXPECT_EQ(ApplyAll(commands).size(), 4U);
}

TEST_F(AllowanceTest, PricesOfLeases) {
  EXPECT_EQ(Needed(GrantCommand(7)), 4U);
  EXPECT_EQ(Needed(Do({PutOp("k", "v", 7)})), 28U);
  Fill("a", 19, 7);
  wire::Command command;
  command.mutable_keep_lease()->set_id(7);
  EXPECT_EQ(Needed(command), 4U);
  command.mutable_revoke_lease()->set_id(7);
  EXPECT_EQ(Needed(command), 568U);
}

TEST_F(AllowanceTest, PricesOfSessions) {
  const raft::Index id = Must(OpenCommand(kSecond));
  wire::Command put = PutCommand("lock", std::string(1'280, 'v'));
  put.mutable_put()->set_attach(true);
  put.mutable_put()->set_return_previous(true);
  EXPECT_EQ(Needed(InSession(id, 1, put)), 24U);
  EXPECT_EQ(Needed(InSession(id, 2, put)), 34U);
  EXPECT_EQ(Needed(InSession(id, 2, put)), 10U) << "a retry reads the stored result";
  wire::Command guarded = InSession(id, 3, IncrementCommand("n", 1));
  guarded.mutable_session()->set_guard_key("lock");
  guarded.mutable_session()->set_ordered(true);
  EXPECT_EQ(Needed(guarded), 58U);
  wire::Command close;
  close.mutable_close_session()->set_id(id);
  EXPECT_EQ(Needed(close), 46U);
}

TEST_F(AllowanceTest, AnOverrunReadsOnlyOneLargeValue) {
  const std::string large(100'000, 'v');
  Must(HistoryOnCommand("h/"));
  const raft::Index before = Must(PutCommand("h/k", large));
  Must(PutCommand("h/k", large));
  const Applied applied = Apply(InChain(0, 100, Do({ReadOp(Under("h/"), before)})));
  EXPECT_EQ(applied.outcome, Outcome::kDeferred);
  EXPECT_LT(applied.work.bytes_read, 2 * large.size());
}

TEST_F(AllowanceTest, AChainStaysBrokenAcrossARestartUntilItStartsAgain) {
  EXPECT_EQ(OutcomeOf(InChain(1, 1, AppendCommand("k", "a"))), Outcome::kDeferred);
  Restart();
  wire::Command next = InChain(1, 0, AppendCommand("k", "b"));
  const Applied unread = Apply(next);
  EXPECT_EQ(unread.outcome, Outcome::kDeferred);
  EXPECT_EQ(unread.work.rows_read, 0U);
  Must(InChain(2, 100, AppendCommand("k", "c")));
  next.set_starts_chain(true);
  Must(next);
  Restart();
  Must(InChain(1, 100, AppendCommand("k", "d")));
  EXPECT_EQ(Value("k"), "cbd");
}

// Each test runs before and after the feature version that lowers the prices of visits.
class VisitPricesTest : public AllowanceTest, public testing::WithParamInterface<bool> {
 protected:
  void SetUp() override {
    AllowanceTest::SetUp();
    SetFeatureVersion(feature::kVisitPrices - (GetParam() ? 0 : 1));
    Must(HistoryOnCommand("h/"));
    for (const char* key : {"h/a", "h/b", "h/c"}) filled_ = Must(PutCommand(key, Value100()));
  }
  // Its price is 100.
  static std::string Value100() { return std::string(12'800, 'v'); }
  static std::uint32_t Price(std::uint32_t before, std::uint32_t after) {
    return GetParam() ? after : before;
  }
  static wire::RangeOperation Limited(std::uint64_t limit, raft::Index as_of = 0) {
    wire::RangeOperation operation = ReadOp(Under("h/"), as_of);
    operation.mutable_read()->set_limit(limit);
    return operation;
  }

  raft::Index filled_ = 0;
};
INSTANTIATE_TEST_SUITE_P(Lowered, VisitPricesTest, testing::Bool());

TEST_P(VisitPricesTest, ComparisonsPayOnlyForTheValuesThatTheyUse) {
  EXPECT_EQ(Needed(If({CountIs(Under("h/"), 3)})), Price(376, 16));
  EXPECT_EQ(Needed(If({CountIs(Key(std::string(1'280, 'k')), 0)})), Price(64, 14));
  wire::Command command;
  wire::Compare& compare = *command.mutable_transaction()->add_compare();
  compare.set_key("h/a");
  compare.set_mod_index(0);
  EXPECT_EQ(Needed(command), Price(124, 4));
  compare.set_value("other");
  EXPECT_EQ(Needed(command), Price(124, 104));
}

TEST_P(VisitPricesTest, ReturnedAndReplacedRecordsCostTheFullPrice) {
  EXPECT_EQ(Needed(Do({Limited(1)})), Price(376, 136));
  EXPECT_EQ(Needed(Do({Limited(100)})), 376U);
  EXPECT_EQ(Needed(Do({ReadOp(Under("h/"))})), 376U);
  wire::RangeOperation keys = ReadOp(Under("h/"));
  keys.mutable_read()->set_keys_only(true);
  EXPECT_EQ(Needed(Do({keys})), Price(376, 76));
  EXPECT_EQ(Needed(If({CountIs(Key("h/a"), 1)}, {DeleteOp(Key("h/a"))})), Price(248, 128));
}

TEST_P(VisitPricesTest, ASelectionReturnsStoredStagedAndPastValues) {
  const std::string staged(12'800, 's');
  const auto result = Transact(Do({PutOp("h/b", staged), Limited(2), Limited(2, filled_)}));
  for (const int read : {1, 2}) {
    ASSERT_EQ(result.results(read).items_size(), 2);
    EXPECT_EQ(result.results(read).items(0).value(), Value100());
    EXPECT_EQ(result.results(read).items(1).value(), read == 1 ? staged : Value100());
  }
  EXPECT_EQ(Transact(Do({Limited(2, filled_)})).results(0).items(1).value(), Value100());
}

TEST_P(VisitPricesTest, VisitsOfStagedWritesHaveAPrice) {
  wire::RangeOperation count = ReadOp(Under("s/"));
  count.mutable_read()->set_count_only(true);
  Operations operations;
  for (int i = 0; i < 10; ++i) operations.push_back(PutOp("s/" + std::to_string(i)));
  operations.insert(operations.end(), 20, count);
  EXPECT_EQ(Needed(Do(operations)), 4U * (10 + 20 * 10));
}

// The value is too long to be copied for a comparison, and history still needs all of it.
TEST_P(VisitPricesTest, AComparedValueIsReplacedIntact) {
  const std::string large(100'000, 'v');
  const raft::Index before = Must(PutCommand("h/a", large));
  const Applied applied = Apply(InChain(0, 2'000, If({CountIs(Key("h/a"), 1)}, {PutOp("h/a")})));
  EXPECT_EQ(applied.outcome, Outcome::kDone);
  EXPECT_EQ(applied.visited_rows, Price(0, 1));
  EXPECT_EQ(applied.unused_bytes, Price(0, 100'003));
  EXPECT_EQ(Transact(Do({ReadOp(Key("h/a"), before)})).results(0).items(0).value(), large);
}

// An increment of a short key costs 24, and one of the long key 124.
class CarryOverTest : public AllowanceTest {
 protected:
  static wire::Command Increment(std::uint32_t chain, std::size_t key_bytes, std::uint32_t budget) {
    wire::Command command = InChain(chain, 24, IncrementCommand(std::string(key_bytes, 'n'), 1));
    command.set_budget(budget);
    return command;
  }
  void Save(std::uint32_t chain, std::uint32_t unspent) {
    wire::Command command = Increment(chain, 1, 1'000);
    command.set_allowance(24 + unspent);
    Must(command);
  }
  static wire::Command Expensive(std::uint32_t chain, std::uint32_t budget = 1'000) {
    return Increment(chain, 3'200, budget);
  }
};

TEST_F(CarryOverTest, UnspentAllowancesAddUpAcrossARestartAndAreSpentOnce) {
  SetFeatureVersion(feature::kMixedWrites);
  for (const std::uint32_t chain : {1U, 31U, 32U, ~0U}) Save(chain, 99);
  EXPECT_EQ(CountRows("session/unspent/"), 3);
  Restart();
  for (const std::uint32_t chain : {1U, 31U, 32U, ~0U}) {
    Save(chain, 100);
    EXPECT_EQ(OutcomeOf(Expensive(chain)), Outcome::kDone);
    EXPECT_EQ(OutcomeOf(Expensive(chain)), Outcome::kDeferred);
  }
  EXPECT_EQ(CountRows("session/unspent/"), 0);
}

TEST_F(CarryOverTest, TheBudgetLimitsTheBalanceAndANewChainHasNone) {
  SetFeatureVersion(feature::kMixedWrites);
  for (const std::uint32_t chain : {1, 2, 3}) Save(chain, 500);
  EXPECT_EQ(OutcomeOf(Expensive(1, 123)), Outcome::kDeferred);
  EXPECT_EQ(OutcomeOf(Expensive(2, 124)), Outcome::kDone);
  wire::Command first = Expensive(3);
  first.set_starts_chain(true);
  EXPECT_EQ(OutcomeOf(first), Outcome::kDeferred);
}

TEST_F(CarryOverTest, ACommandWithoutAnAllowanceOrABudgetPassesTheBalanceOn) {
  SetFeatureVersion(feature::kMixedWrites);
  Save(1, 100);
  wire::Command bulk = Expensive(1);
  bulk.clear_allowance();
  Must(bulk);
  Must(Increment(1, 1, 0));
  EXPECT_EQ(OutcomeOf(Expensive(1)), Outcome::kDone);
}

TEST_F(CarryOverTest, ARewrittenValueCostsFourTimesItsPriceAndMayLeaveADebt) {
  SetFeatureVersion(feature::kMixedWrites);
  Must(PutCommand("k", std::string(12'800, 'v')));
  constexpr std::uint32_t kDebt = 3 * (100 - 24);
  for (const std::uint32_t chain : {1, 2}) {
    Save(chain, 100);
    wire::Command append = InChain(chain, 24, AppendCommand("k", "v"));
    append.set_budget(1'000);
    Must(append);
    Must(Increment(chain, 1, 1'000));
  }
  Restart();
  Save(1, kDebt + 99);
  EXPECT_EQ(OutcomeOf(Expensive(1)), Outcome::kDeferred);
  Save(2, kDebt + 100);
  EXPECT_EQ(OutcomeOf(Expensive(2)), Outcome::kDone);
}

TEST_F(CarryOverTest, OlderFeatureVersionsIgnoreTheBudget) {
  SetFeatureVersion(feature::kMixedWrites - 1);
  Save(1, 500);
  EXPECT_EQ(CountRows("session/unspent/"), 0);
  EXPECT_EQ(OutcomeOf(Expensive(1)), Outcome::kDeferred);
}

}  // namespace
}  // namespace quorate::storage::range_commands::allowance_test
