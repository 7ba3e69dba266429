// The rows of a checkpoint: what they hold, what they restore to, and how reading them fails.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/state/db/database.h"
#include "storage/state/db/row_block.h"
#include "tests/support/row_backups.h"
#include "tests/support/storage_test_util.h"

namespace quorate::storage::backup_rows_test {
namespace {

using row_backups::Blocks;
using row_backups::CheckRowBackup;
using row_backups::Contents;

std::string BlockWith(RowPart part, std::string_view name, std::string_view value) {
  RowBlockWriter block(part);
  block.Add(name, value);
  return block.Finish();
}

class BackupRows : public ::testing::Test {
 protected:
  void SetUp() override {
    auto opened = OpenDatabase(root_ / "source", {});
    ASSERT_TRUE(opened) << opened.error().message;
    state_ = std::move(*opened);
    raft::Configuration configuration = raft::Configuration::Bootstrap({{1, {}, "a:1"}});
    configuration.feature_version = raft::kFeatureVersion;
    ASSERT_TRUE(state_->Apply(std::vector{ConfigurationEntry(1, configuration)}));
  }

  void Apply(const wire::Command& command) {
    const raft::Entry entry{1, state_->applied().index + 1, raft::EntryKind::kCommand,
                            Bytes::Copy(command.SerializeAsString())};
    const auto applied = state_->Apply({&entry, 1});
    ASSERT_TRUE(applied) << applied.error().message;
    EXPECT_EQ(applied->front().outcome, Outcome::kDone);
  }
  void Put(const std::string& key, const std::string& value) {
    wire::Command command;
    command.mutable_put()->set_key(key);
    command.mutable_put()->set_value(value);
    Apply(command);
  }
  void Delete(const std::string& key) {
    wire::Command command;
    command.mutable_delete_()->set_key(key);
    Apply(command);
  }

  // Leaves old values of both sizes in the tables, with and without history.
  void WriteGarbage() {
    wire::Command enable;
    enable.mutable_change_history()->set_enable("past/");
    Apply(enable);
    for (const char* const prefix : {"past/short/", "past/long/", "short/", "long/"}) {
      const std::string key(prefix);
      const std::string padding(key.contains("long") ? 5'000 : 0, '.');
      for (const char* const name : {"deleted", "replaced"}) Put(key + name, "secret" + padding);
      Put(key + "kept", "public" + padding);
      ASSERT_TRUE(state_->Flush());
      Delete(key + "deleted");
      Put(key + "replaced", "public" + padding);
    }
  }

  std::unique_ptr<LiveRows> RowsOfNewCheckpoint() {
    EXPECT_TRUE(state_->Checkpoint(root_ / "checkpoint"));
    return state_->RowsOfCheckpoint(root_ / "checkpoint");
  }

  TemporaryDirectory root_{"backup_rows"};
  std::unique_ptr<StateMachine> state_;
};

TEST_F(BackupRows, HoldNoDeletedOrReplacedValue) {
  WriteGarbage();
  Contents contents;
  ASSERT_TRUE(row_backups::Load(row_backups::ReadBlocks(*RowsOfNewCheckpoint()).value(), contents));
  EXPECT_EQ(contents.records.size(), 8U);
  EXPECT_EQ(contents.values.size(), 4U);
  for (const row_backups::Rows* const part :
       {&contents.records, &contents.values, &contents.rows}) {
    for (const auto& [name, value] : *part) {
      EXPECT_FALSE(name.contains("deleted") || value.contains("deleted") ||
                   value.contains("secret"))
          << name;
    }
  }
}

TEST_F(BackupRows, RestoreToTheSameStateAsTheFiles) {
  const Status empty = CheckRowBackup(*state_, root_ / "empty");
  EXPECT_TRUE(empty) << empty.error().message;
  WriteGarbage();
  const Status checked = CheckRowBackup(*state_, root_ / "filled");
  EXPECT_TRUE(checked) << checked.error().message;
}

TEST_F(BackupRows, TheCheckFindsMissingAndSurplusRows) {
  WriteGarbage();
  const Status missing = CheckRowBackup(*state_, root_ / "missing", [](Blocks& blocks) {
    blocks.erase(blocks.begin(), blocks.begin() + 2);  // the records and their values
  });
  ASSERT_FALSE(missing);
  EXPECT_TRUE(missing.error().message.contains("another state")) << missing.error().message;
  const Status surplus = CheckRowBackup(*state_, root_ / "surplus", [](Blocks& blocks) {
    blocks.push_back(BlockWith(RowPart::kValues, ValueName{999, "gone"}.Encode(), "secret"));
  });
  ASSERT_FALSE(surplus);
  EXPECT_TRUE(surplus.error().message.contains("gone")) << surplus.error().message;
}

TEST_F(BackupRows, EachBlockCanBeReadAgainAfterTheStateHasClosed) {
  for (int i = 0; i < 300; ++i) Put("short/" + std::to_string(i), std::string(2'000, 's'));
  for (int i = 0; i < 3; ++i) Put("long/" + std::to_string(i), std::string(1 << 20, 'l'));
  const std::unique_ptr<LiveRows> rows = RowsOfNewCheckpoint();
  std::vector<RowPlace> places;
  Blocks blocks;
  for (RowPlace place; blocks.empty() || !blocks.back().empty();) {
    places.push_back(place);
    blocks.push_back(rows->ReadBlock(place).value());
  }
  EXPECT_EQ(blocks.size(), 8U);  // three of records, three of values, one of rows, and the end
  state_.reset();
  for (std::size_t i = blocks.size(); i-- > 0;) {
    EXPECT_EQ(rows->ReadBlock(places[i]).value(), blocks[i]) << i;
  }
}

TEST_F(BackupRows, ACorruptTableFailsTheReadAndIsReported) {
  Put("key", "a value that no other table has");
  const std::unique_ptr<LiveRows> rows = RowsOfNewCheckpoint();
  for (const auto& file : std::filesystem::directory_iterator(root_ / "checkpoint")) {
    if (file.path().extension() != ".sst") continue;
    std::fstream(file.path(), std::ios::in | std::ios::out | std::ios::binary) << "damage";
  }
  const Result<Blocks> blocks = row_backups::ReadBlocks(*rows);
  ASSERT_FALSE(blocks);
  EXPECT_EQ(blocks.error().code, ErrorCode::kCorrupt);
  EXPECT_NE(state_->corruption(), "");
}

TEST_F(BackupRows, AMissingValueFailsTheRead) {
  Put("key", std::string(5'000, 'v'));
  const std::unique_ptr<LiveRows> rows = RowsOfNewCheckpoint();
  RowPlace place;
  ASSERT_TRUE(rows->ReadBlock(place));
  ++place.part;  // skips the values
  ASSERT_TRUE(rows->ReadBlock(place));
  const Result<std::string> end = rows->ReadBlock(place);
  ASSERT_FALSE(end);
  EXPECT_EQ(end.error().code, ErrorCode::kCorrupt);
}

// Stored backups have these bytes, so this test must never change.
TEST(RowBlock, HasAFixedFormat) {
  using namespace std::string_literals;
  const std::string rows = "\0\2\1ab1"s + "\1\1\0c"s;
  Contents contents;
  for (const char part : {'\0', '\1', '\2'}) {
    ASSERT_TRUE(LoadRowBlock(part + "\12\0\0\0\240"s + rows, contents));
  }
  const row_backups::Rows expected{{"ab", "1"}, {"ac", ""}};
  EXPECT_EQ(contents.records, expected);
  EXPECT_EQ(contents.values, expected);
  EXPECT_EQ(contents.rows, expected);
}

TEST(RowBlock, AMalformedOneIsRejected) {
  using namespace std::string_literals;
  const std::string whole = BlockWith(RowPart::kRecords, "name", "value");
  std::vector<std::string> malformed = {
      "\3" + whole.substr(1),   // an unknown part
      "\0\377\377\377\377\0"s,  // too large
      "\0\3\0\0\0\60\1\0\0"s,   // shares more than the previous name has
      "\0\3\0\0\0\60\0\1\0"s,   // lacks the name
      "\0\3\0\0\0\60\0\0\1"s,   // lacks the value
      "\0\2\0\0\0\40\0\0"s};    // lacks a length
  for (std::size_t size = 0; size < whole.size(); ++size) {
    malformed.push_back(whole.substr(0, size));
  }
  for (const std::string& block : malformed) {
    Contents contents;
    const Status loaded = LoadRowBlock(block, contents);
    ASSERT_FALSE(loaded) << ::testing::PrintToString(block);
    EXPECT_EQ(loaded.error().code, ErrorCode::kCorrupt);
  }
}

}  // namespace
}  // namespace quorate::storage::backup_rows_test
