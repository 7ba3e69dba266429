// Commands that write more than the applier buffers, and the memory that the database keeps.
#include <gtest/gtest.h>

#include <atomic>
#include <cstddef>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "storage/state/db/memtable_layers.h"
#include "storage/state/history/read_history.h"
#include "storage/state/watch/change_log.h"
#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::range_commands::large_commands_test {
namespace {

constexpr std::size_t kKeys = 200;
constexpr std::size_t kValueBytes = 60 << 10;

std::string KeyAt(std::size_t i) {
  return "k" + std::to_string(1000 + i);
}

std::string ValueAt(std::size_t i) {
  return std::string(kValueBytes, 'v') + std::to_string(i);
}

class LargeCommandsTest : public CommandTest {
 protected:
  void SetUp() override {
    CommandTest::SetUp();
    SetFeatureVersion(raft::kFeatureVersion);
  }
  void EnableHistory() { ASSERT_EQ(OutcomeOf(HistoryOnCommand("k")), Outcome::kDone); }
  void Fill(std::uint64_t lease = 0) {
    for (std::size_t i = 0; i < kKeys; ++i) {
      wire::Command put = PutCommand(KeyAt(i), ValueAt(i));
      put.mutable_put()->set_lease(lease);
      ASSERT_EQ(OutcomeOf(put), Outcome::kDone);
    }
  }
  static wire::Command KeepAllValues() {
    Operations puts;
    for (std::size_t i = 0; i < kKeys; ++i) {
      wire::RangePut& put = *puts.emplace_back().mutable_put();
      put.set_key(KeyAt(i));
      put.set_keep_value(true);
    }
    return Do(puts);
  }
  // Expects that the entry changed every key, and that watchers get the values.
  void ExpectChanges(raft::Index index, bool deleted) {
    std::size_t i = 0;
    EXPECT_TRUE(db_->changes().ForEach(index - 1, index, [&](const KeyChange& change) {
      EXPECT_EQ(change.key, KeyAt(i));
      DeferredValue* const unread = change.unread_previous;  // after a flush in the background
      if (unread != nullptr) DeferredValue::Load({unread->shared_from_this()});
      EXPECT_TRUE((unread != nullptr ? unread->text() : change.previous) == ValueAt(i)) << i;
      EXPECT_TRUE(deleted ? !change.value : change.value == ValueAt(i)) << i;
      ++i;
      return true;
    }));
    EXPECT_EQ(i, kKeys);
  }
  void ExpectPastValues(raft::Index index) {
    const auto view = db_->View();
    for (std::size_t i = 0; i < kKeys; ++i) {
      const auto record = GetAsOf(*view, KeyAt(i), index).value().record;
      EXPECT_TRUE(record && record->value == ValueAt(i)) << i;
    }
  }
};

TEST_F(LargeCommandsTest, WatchersAndHistoryGetAllValuesFromOneCopy) {
  EnableHistory();
  Fill();
  const std::uint64_t before = db_->memory().recent_changes;
  const raft::Index index = Apply(KeepAllValues()).index;
  EXPECT_LT(db_->memory().recent_changes - before, kKeys * kValueBytes * 3 / 2);
  ExpectPastValues(index - 1);
  ASSERT_TRUE(db_->Flush());
  ExpectChanges(index, /*deleted=*/false);
  ExpectPastValues(index - 1);
  ExpectPastValues(index);
}

TEST_F(LargeCommandsTest, RangeDeletesReportEachValueOnce) {
  const wire::RangeOperation all = DeleteOp(Under("k"));
  const wire::RangeOperation most = DeleteOp(Between("k", KeyAt(kKeys - 10)));
  for (const bool with_history : {false, true}) {
    if (with_history) EnableHistory();
    for (const Operations& deletes :
         {Operations{all}, Operations{most, all}, Operations{most, ReadOp(Key("k")), all}}) {
      Fill();
      const raft::Index index = Apply(Do(deletes)).index;
      ASSERT_TRUE(db_->Flush());
      ExpectChanges(index, /*deleted=*/true);
      EXPECT_EQ(Value(KeyAt(kKeys - 1)), "(none)");
      if (with_history) ExpectPastValues(index - 1);
    }
  }
}

TEST_F(LargeCommandsTest, ADeleteOfManyShortAndLongValuesSurvivesARestart) {
  constexpr std::size_t kMany = 8'000;
  const auto value_at = [](std::size_t i) {
    return std::string(i * 37 % 1'100, static_cast<char>(i));
  };
  EnableHistory();
  for (std::size_t i = 0; i < kMany; ++i) Apply(PutCommand(KeyAt(i), value_at(i)));
  ASSERT_TRUE(db_->Flush());
  const raft::Index index = Apply(Do({DeleteOp(Under("k"))})).index;
  Restart();
  const auto view = db_->View();
  EXPECT_EQ(view->Keys("k", "l", 1).value(), Names());
  for (std::size_t i = 0; i < kMany; ++i) {
    const auto record = GetAsOf(*view, KeyAt(i), index - 1).value().record;
    ASSERT_TRUE(record && record->value == value_at(i) && record->mod_index == index - kMany + i)
        << i;
  }
}

TEST_F(LargeCommandsTest, ARevocationReportsAllPreviousValues) {
  for (const bool with_history : {false, true}) {
    if (with_history) EnableHistory();
    Apply(GrantCommand(1));
    Fill(1);
    wire::Command revoke;
    revoke.mutable_revoke_lease()->set_id(1);
    const raft::Index index = Apply(revoke).index;
    ExpectChanges(index, /*deleted=*/true);
    EXPECT_EQ(Value(KeyAt(0)), "(none)");
    if (with_history) ExpectPastValues(index - 1);
  }
}

TEST_F(LargeCommandsTest, ReadersNeverSeeAPartOfAnEntry) {
  EnableHistory();
  Fill();
  std::atomic<bool> done = false;
  std::jthread reader([&] {
    while (!done) {
      const auto read = db_->Get(KeyAt(0), StateMachine::Cost::kMayReadDisk).value();
      ASSERT_TRUE(read && read->record);
      ASSERT_LE(read->record->mod_index, read->at.index);
    }
  });
  for (int i = 0; i < 5; ++i) Apply(KeepAllValues());
  done = true;
}

TEST_F(LargeCommandsTest, LongSessionResultsAreRepeatedFromTheirRows) {
  const std::uint64_t session = Apply(OpenCommand(kSecond)).index;
  Apply(PutCommand("k", ValueAt(0)));
  wire::Command put = PutCommand("k", "new");
  put.mutable_put()->set_return_previous(true);
  const wire::Command command = InSession(session, 1, put);
  const std::string result = Apply(command).result;
  ASSERT_GT(result.size(), kValueBytes);
  for (const bool restart : {false, true}) {
    if (restart) Restart();
    EXPECT_LT(db_->sessions().memory_bytes, 1024);
    const raft::Entry retry{3, db_->applied().index + 1, raft::EntryKind::kCommand,
                            Bytes::Copy(command.SerializeAsString())};
    EXPECT_TRUE(db_->ApplyAtOnce({&retry, 1}).empty()) << "it may need the disk";
    const Applied repeated = Apply(command);
    EXPECT_TRUE(repeated.repeated && repeated.result == result);
  }
}

std::vector<StoredChange> PutOf(const std::string& value) {
  return {{.key = "k", .stored = value}};
}

std::string Lookup(const MemtableLayers& layers, MemtableLayers::Reader reader) {
  std::string value;
  MemtableLayers::ReadPoint point;
  layers.Find(Family::kRecords, "k", reader, point,
              [&](auto stored) { value = stored.value_or("(deleted)"); });
  return value;
}

TEST(WriteAhead, IsVisibleOnlyToTheWriterUntilTheEntryEnds) {
  MemtableLayers layers({}, 0);
  layers.Write(PutOf("old"), {1, 1});
  layers.WriteAhead(PutOf("new"), 2);
  EXPECT_EQ(Lookup(layers, MemtableLayers::Reader::kOther), "old");
  EXPECT_EQ(Lookup(layers, MemtableLayers::Reader::kWriter), "new");
  layers.Write({}, {2, 1});
  EXPECT_EQ(Lookup(layers, MemtableLayers::Reader::kOther), "new");
}

TEST(WriteAhead, APartOfAFailedEntryIsNeverFlushed) {
  MemtableLayers layers({}, 0);
  layers.Write(PutOf("applied"), {1, 1});
  layers.WriteAhead(PutOf("part"), 2);
  layers.WriteAhead(std::vector<StoredChange>{{.key = "new", .stored = "part"}}, 2);
  layers.AbandonEntry();
  ASSERT_TRUE(layers.Freeze());
  EXPECT_EQ(layers.frozen()->last.index, 1U);
  const Memtable& records = (*layers.frozen())[Family::kRecords];
  ASSERT_EQ(records.keys().size(), 1U);
  EXPECT_EQ(records.keys()[0]->newest->stored(), "applied");
}

TEST(RetainedLayers, ScansAndReplicaChecksHaveSeparateLimits) {
  using Lifetime = MemtableLayers::Lifetime;
  const auto layers = std::make_shared<MemtableLayers>(raft::Position(), 0, 3 * kValueBytes / 2);
  const auto write_and_flush = [&](raft::Index index) {
    layers->Write(PutOf(ValueAt(0)), {index, 1});
    ASSERT_TRUE(layers->Freeze());
    layers->DropFrozen();
  };
  const MemtableLayers::View scan(layers, [] {});
  const MemtableLayers::View older_check(layers, [] {}, Lifetime::kCheck);
  write_and_flush(1);
  EXPECT_FALSE(scan.stack());
  EXPECT_TRUE(older_check.stack());
  const MemtableLayers::View newer_check(layers, [] {}, Lifetime::kCheck);
  write_and_flush(2);
  EXPECT_FALSE(older_check.stack());
  EXPECT_TRUE(newer_check.stack());
  for (raft::Index index = 3; index < 20; ++index) write_and_flush(index);
  EXPECT_TRUE(newer_check.stack()) << "a check does not pin later layers";
  EXPECT_EQ(layers->retained_bytes() / kValueBytes, 1);
}

}  // namespace
}  // namespace quorate::storage::range_commands::large_commands_test
