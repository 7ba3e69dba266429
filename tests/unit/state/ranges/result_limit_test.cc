// The limit that a command sets on its own result.
#include <gtest/gtest.h>

#include "storage/state/commands/features.h"
#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::range_commands::result_limit_test {
namespace {

constexpr std::uint64_t kRecordBytes = 1 + 5 + 128;  // of the key "a"

wire::Command Limited(std::uint64_t bytes, wire::Command command) {
  command.set_max_result_bytes(bytes);
  return command;
}

wire::Command Take() {
  wire::Command command = DeleteCommand("a");
  command.mutable_delete_()->set_return_previous(true);
  return command;
}

// Each of them changes the key "a", and returns its record once.
std::vector<wire::Command> EveryKind() {
  wire::Command put = PutCommand("a", "new");
  put.mutable_put()->set_return_previous(true);
  wire::Command plain;
  *plain.mutable_transaction()->add_then()->mutable_increment() =
      IncrementCommand("n", 1).increment();
  *plain.mutable_transaction()->add_then()->mutable_delete_() = Take().delete_();
  plain.mutable_transaction()->add_then()->set_get("a");
  return {Take(), put, plain, Do({DeleteOp(Under("a"), /*return_previous=*/true)}),
          Do({Nested(Do({ReadOp(Key("a"))})), PutOp("a")})};
}

class ResultLimitTest : public RangeCommandTest {
 protected:
  void SetUp() override {
    RangeCommandTest::SetUp();
    SetFeatureVersion(feature::kCompleteReplies);
    Must(PutCommand("a", "value"));
  }
  void ExpectSize(const wire::Command& command, std::uint64_t bytes) {
    const Applied applied = Apply(command);
    EXPECT_EQ(applied.outcome, Outcome::kResultLimit);
    EXPECT_EQ(applied.have, bytes);
    EXPECT_TRUE(applied.result.empty());
    EXPECT_EQ(applied.work.rows_written, 0U);
  }
};

TEST_F(ResultLimitTest, ALargerResultChangesNothing) {
  for (const wire::Command& command : EveryKind()) {
    const raft::Index written = Must(PutCommand("a", "value"));
    ExpectSize(Limited(kRecordBytes - 1, command), kRecordBytes);
    EXPECT_EQ(HeadOf("a").mod_index, written);
    Must(Limited(kRecordBytes, command));
    EXPECT_NE(HeadOf("a").mod_index, written);
  }
}

TEST_F(ResultLimitTest, ResultsWithoutRecordsAlwaysFit) {
  Must(Limited(1, IncrementCommand("n", 1'000)));
  Must(Limited(1, DeleteCommand("a")));
  Must(Limited(1, Do({DeleteOp(Key("n")), ReadOp(Under("a"))})));
}

TEST_F(ResultLimitTest, TheSizeIsCountedBeyondTheFixedLimits) {
  constexpr std::uint64_t kValueBytes = 900'000;
  constexpr std::uint64_t kSize = 5 * (2 + kValueBytes + 128);
  wire::Command plain;
  for (const char* key : {"b1", "b2", "b3", "b4", "b5"}) {
    Must(PutCommand(key, std::string(kValueBytes, 'v')));
    plain.mutable_transaction()->add_then()->set_get(key);
  }
  for (const wire::Command& command :
       {plain, Do({ReadOp(Under("b"))}), Do({DeleteOp(Under("b"), /*return_previous=*/true)})}) {
    ExpectSize(Limited(1, command), kSize);
    ExpectSize(Limited(kSize - 1, command), kSize);
    EXPECT_EQ(OutcomeOf(Limited(kSize, command)), Outcome::kResultTooLarge);
  }
}

TEST_F(ResultLimitTest, AnIdempotencyKeyStoresOnlyTheExecution) {
  for (wire::Command command : EveryKind()) {
    command.mutable_idempotency()->set_key(std::to_string(Must(PutCommand("a", "value"))));
    command.mutable_idempotency()->set_max_bytes(1 << 20);
    ExpectSize(Limited(1, command), kRecordBytes);
    const raft::Index executed = Must(Limited(kRecordBytes, command));
    ExpectSize(Limited(1, command), kRecordBytes);
    EXPECT_EQ(Apply(Limited(kRecordBytes, command)).executed.index, executed);
  }
}

// Otherwise a late copy could be executed as well as the gateway's repeat.
TEST_F(ResultLimitTest, ASessionKeepsTheRejection) {
  const raft::Index id = Must(OpenCommand(kSecond));
  EXPECT_EQ(OutcomeOf(InSession(id, 1, Limited(1, Take()))), Outcome::kResultLimit);
  Restart();
  EXPECT_EQ(OutcomeOf(InSession(id, 1, Take())), Outcome::kResultLimit);
  Must(InSession(id, 2, Take()));
  EXPECT_EQ(OutcomeOf(InSession(id, 2, Limited(1, Take()))), Outcome::kDone);
}

TEST_F(ResultLimitTest, AUserWhoMayNotReadLearnsNoSize) {
  Must(AccessOnCommand());
  for (const wire::Command& command : EveryKind()) {
    const Applied applied = Apply(By("blind", Limited(1, command)));
    EXPECT_EQ(applied.outcome, Outcome::kDenied);
    EXPECT_EQ(applied.have, 0U);
  }
}

TEST_F(ResultLimitTest, AnOlderFeatureVersionIgnoresIt) {
  SetFeatureVersion(feature::kCompleteReplies - 1);
  Must(Limited(1, Take()));
}

}  // namespace
}  // namespace quorate::storage::range_commands::result_limit_test
