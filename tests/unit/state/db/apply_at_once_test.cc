// Which commands the event loop applies itself, and the helpers that decide it.
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "client/proto/limits.h"
#include "client/proto/message_reuse.h"
#include "storage/state/commands/read_keys.h"
#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::apply_at_once_test {
namespace {

using Keys = std::vector<std::string_view>;

wire::Command Transfer() {
  wire::Command command;
  wire::Transaction& transaction = *command.mutable_transaction();
  wire::Compare& compare = *transaction.add_compare();
  compare.set_key("compared");
  compare.set_mod_index(0);
  *transaction.add_then()->mutable_increment() = IncrementCommand("n", 1).increment();
  *transaction.add_then()->mutable_put() = PutCommand("blind", "v").put();
  transaction.add_then()->set_get("n");
  transaction.add_otherwise()->mutable_delete_()->set_key("deleted");
  return command;
}

class ApplyAtOnceTest : public CommandTest {
 protected:
  std::vector<Applied> AtOnce(const std::vector<wire::Command>& commands) {
    std::vector<raft::Entry> entries;
    entries.reserve(commands.size());
    raft::Index index = db_->applied().index;
    for (const wire::Command& command : commands) {
      entries.push_back(
          {3, ++index, raft::EntryKind::kCommand, Bytes::Copy(command.SerializeAsString())});
    }
    return db_->ApplyAtOnce(entries);
  }
};

TEST_F(ApplyAtOnceTest, CommandsSeeEarlierWritesOfTheirBatchAndTransaction) {
  const auto applied = AtOnce({IncrementCommand("n", 5), Transfer(), IncrementCommand("n", 1)});
  ASSERT_EQ(applied.size(), 3);
  EXPECT_EQ(ResultOf(applied[1]).results(2).value(), "6");
  EXPECT_EQ(Value("n"), "7");
}

TEST_F(ApplyAtOnceTest, RangesAndLongValuesAreLeftToTheApplyThread) {
  Apply(PutCommand("long", std::string(wire::kMaxValueBytes / 2, 'v')));
  EXPECT_TRUE(AtOnce({AppendCommand("long", "v")}).empty());
  wire::Command range;
  range.mutable_delete_range()->set_max_keys(1);
  EXPECT_EQ(AtOnce({PutCommand("a", "1"), range, PutCommand("b", "2")}).size(), 1);
}

TEST_F(ApplyAtOnceTest, ATransactionThatRewritesItsOwnLongValueIsLeftToTheApplyThread) {
  wire::Command command;
  wire::Transaction& transaction = *command.mutable_transaction();
  *transaction.add_then()->mutable_put() = PutCommand("k", std::string(50'000, 'v')).put();
  for (int i = 0; i < 100; ++i) transaction.add_then()->mutable_append()->set_key("k");
  EXPECT_TRUE(AtOnce({command}).empty());
}

TEST_F(ApplyAtOnceTest, ARangeTransactionOfManyPutsStaysAsAPlainOneDoes) {
  SetFeatureVersion(feature::kOneTransaction);
  range_commands::Operations puts;
  for (std::size_t i = 0; i < wire::kMaxTransactionParts; ++i) {
    puts.push_back(range_commands::PutOp(std::to_string(i), std::string(500, 'v')));
  }
  EXPECT_EQ(AtOnce({range_commands::Do(puts)}).size(), 1);
  EXPECT_EQ(AtOnce({range_commands::Do(puts)}).size(), 1);
}

TEST_F(ApplyAtOnceTest, RetriesAreRecognizedAfterARestart) {
  wire::Command increment = IncrementCommand("n", 1);
  increment.mutable_session()->set_id(Apply(OpenCommand(wire::kMaxSessionTtlUs)).index);
  increment.mutable_session()->set_seq(1);
  ASSERT_EQ(AtOnce({increment}).size(), 1);
  Restart();
  EXPECT_TRUE(Apply(increment).repeated);
  EXPECT_EQ(Value("n"), "1");
}

TEST(ReadKeysTest, ATransactionMayReadTheKeysOfBothBranches) {
  const wire::Command command = Transfer();
  std::vector<ReadKey> reads;
  EXPECT_TRUE(ListReadKeys(command, {}, reads));
  Keys listed;
  for (const ReadKey& read : reads) listed.push_back(read.key);
  EXPECT_EQ(listed, (Keys{"compared", "n", "n", "deleted"}));
  const std::string encoded = command.SerializeAsString();
  Keys guessed;
  GuessReadKeys(encoded, {}, guessed);
  EXPECT_EQ(guessed, listed);
}

TEST(ReadKeysTest, GuessesStayWithinMalformedInput) {
  const std::string encoded = Transfer().SerializeAsString();
  for (std::size_t at = 0; at < encoded.size(); ++at) {
    std::string malformed = encoded;
    malformed[at] = '\xff';
    Keys keys;
    GuessReadKeys(malformed, {}, keys);
    for (const std::string_view key : keys) {
      EXPECT_LE(key.data() + key.size(), malformed.data() + malformed.size());
    }
  }
}

TEST(ParseCommandTest, NothingIsLeftOfThePreviousCommand) {
  std::vector<wire::Command> commands(9);
  commands[0] = Transfer();
  commands[0].mutable_session()->set_id(1);
  commands[1].mutable_transaction()->add_then()->set_get("k");
  commands[2] = IncrementCommand("n", 1);
  commands[3] = IncrementCommand("", 0);
  commands[4].mutable_compare_and_set()->set_expected_value("old");
  commands[5].mutable_compare_and_set()->set_key("k");
  commands[6].mutable_range_transaction()->add_then()->mutable_put()->set_key("k");
  commands[6].mutable_range_transaction()->set_blind(true);
  commands[7].mutable_range_transaction()->add_then()->mutable_read()->set_limit(1);
  wire::Command reused;
  for (const wire::Command& previous : commands) {
    for (const wire::Command& next : commands) {
      ASSERT_TRUE(wire::ParseCommand(previous.SerializeAsString(), reused));
      ASSERT_TRUE(wire::ParseCommand(next.SerializeAsString(), reused));
      EXPECT_EQ(reused.SerializeAsString(), next.SerializeAsString());
    }
  }
}

}  // namespace
}  // namespace quorate::storage::apply_at_once_test
