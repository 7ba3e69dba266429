// Opening writes: one command opens a session and executes its first transaction.
#include "storage/state/commands/features.h"
#include "storage/state/commands/sessions/opening_tokens.h"
#include "tests/unit/state/storage_command_test.h"

namespace quorate::storage::storage_opening_test {
namespace {

class OpeningTest : public CommandTest {
 protected:
  static std::string TokenNumber(std::size_t number) {
    std::string token = std::to_string(number);
    token.resize(wire::kOpeningTokenBytes, '.');
    return token;
  }
  static wire::Command Acquire(std::size_t token) {
    wire::Command command;
    command.mutable_opening()->set_ttl_us(10'000'000);
    command.mutable_opening()->set_token(TokenNumber(token));
    wire::Compare& absent = *command.mutable_transaction()->add_compare();
    absent.set_key("lock");
    absent.set_mod_index(0);
    wire::Put& put = *command.mutable_transaction()->add_then()->mutable_put();
    put.set_key("lock");
    put.set_value(std::to_string(token));
    put.set_attach(true);
    return command;
  }
  static wire::Command CloseToken(std::size_t token) {
    wire::Command command;
    command.mutable_close_session()->set_token(TokenNumber(token));
    return command;
  }
};

TEST_F(OpeningTest, ARetryGetsTheSameSessionAfterARestart) {
  SetFeatureVersion(feature::kOpeningWrites);
  const Applied first = Apply(Acquire(1));
  EXPECT_TRUE(ResultOf(first).succeeded());
  Restart();
  const Applied again = Apply(Acquire(1));
  EXPECT_TRUE(again.repeated && ResultOf(again).succeeded());
  EXPECT_EQ(again.executed.index, first.index);
  EXPECT_EQ(db_->sessions().open, 1);
  EXPECT_FALSE(ResultOf(Apply(Acquire(2))).succeeded());
  EXPECT_EQ(db_->sessions().open, 2);
}

TEST_F(OpeningTest, ARangeTransactionOpensASessionOnceAllMembersKnowThat) {
  wire::Command command = Acquire(1);
  wire::RangePut& put = *command.mutable_range_transaction()->add_then()->mutable_put();
  put.set_key("lock");
  put.set_attach(true);
  SetFeatureVersion(feature::kRangeOpenings - 1);
  EXPECT_EQ(OutcomeOf(command), Outcome::kRejected);
  EXPECT_EQ(db_->sessions().open, 0);
  SetFeatureVersion(feature::kRangeOpenings);
  EXPECT_TRUE(ResultOf(Apply(command)).range_transaction().succeeded());
  Restart();
  EXPECT_TRUE(Apply(command).repeated);
  EXPECT_FALSE(ResultOf(Apply(Acquire(2))).succeeded());
  Apply(CloseToken(1));
  EXPECT_TRUE(ResultOf(Apply(Acquire(3))).succeeded());
}

TEST_F(OpeningTest, AFailedTransactionLeavesNoSession) {
  SetFeatureVersion(feature::kOpeningWrites);
  Apply(PutCommand("text", "x"));
  wire::Command failing = Acquire(1);
  failing.mutable_transaction()->add_then()->mutable_increment()->set_key("text");
  EXPECT_EQ(OutcomeOf(failing), Outcome::kNotANumber);
  EXPECT_EQ(db_->sessions().open + db_->sessions().ending, 0);
  EXPECT_TRUE(ResultOf(Apply(Acquire(2))).succeeded());
}

TEST_F(OpeningTest, ClosingByTokenStopsDelayedCopies) {
  SetFeatureVersion(feature::kOpeningWrites);
  ApplyAll({Acquire(1), CloseToken(1), CloseToken(2)});
  Restart();
  EXPECT_EQ(OutcomeOf(Acquire(1)), Outcome::kSessionExpired);
  EXPECT_EQ(OutcomeOf(Acquire(2)), Outcome::kSessionExpired);
  EXPECT_EQ(db_->sessions().open + db_->sessions().ending, 0);
  EXPECT_TRUE(ResultOf(Apply(Acquire(3))).succeeded());
}

TEST_F(OpeningTest, OnlyTheLatestCancelledTokensAreKept) {
  SetFeatureVersion(feature::kOpeningWrites);
  std::vector<wire::Command> closes;
  for (std::size_t i = 0; i <= kMaxCancelledTokens; ++i) closes.push_back(CloseToken(i));
  ApplyAll(closes);
  Restart();
  EXPECT_EQ(OutcomeOf(Acquire(0)), Outcome::kDone);
  EXPECT_EQ(OutcomeOf(Acquire(1)), Outcome::kSessionExpired);
}

}  // namespace
}  // namespace quorate::storage::storage_opening_test
