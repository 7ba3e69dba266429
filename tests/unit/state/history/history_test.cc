// History on the real database: recording, reading the past, retention, removal and restore.
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "client/proto/limits.h"
#include "storage/state/commands/features.h"
#include "storage/state/history/history_rows.h"
#include "storage/state/history/read_history.h"
#include "storage/state/stored_record.h"
#include "tests/unit/state/storage_command_test.h"

namespace quorate::storage::history_test {
namespace {

using namespace std::string_literals;
using Contents = std::map<std::string, std::string>;
using Texts = std::vector<std::string>;

constexpr std::uint64_t kSecond = 1'000'000;

wire::Command EnableCommand(const std::string& prefix,
                            std::optional<std::uint64_t> retention_us = {},
                            std::optional<std::uint64_t> max_bytes = {}) {
  wire::Command command;
  wire::ChangeHistory& change = *command.mutable_change_history();
  change.set_enable(prefix);
  if (retention_us) change.set_retention_us(*retention_us);
  if (max_bytes) change.set_max_bytes(*max_bytes);
  return command;
}

wire::Command DisableCommand() {
  wire::Command command;
  command.mutable_change_history()->set_disable(true);
  return command;
}

wire::Command CompactCommand(raft::Index index) {
  wire::Command command;
  command.mutable_compact_history()->set_index(index);
  return command;
}

wire::Command MaintainCommand(std::uint64_t stamp_us) {
  wire::Command command;
  command.mutable_maintain_history();
  command.set_stamp_us(stamp_us);
  return command;
}

class HistoryTest : public CommandTest {
 protected:
  void SetUp() override {
    CommandTest::SetUp();
    SetFeatureVersion(feature::kHistory);
  }

  raft::Index Write(const std::string& key, const std::string& value) {
    return Apply(PutCommand(key, value)).index;
  }
  void WriteMany(int count) {
    std::vector<wire::Command> puts;
    puts.reserve(static_cast<std::size_t>(count));
    for (int i = 0; i < count; ++i) puts.push_back(PutCommand("k" + std::to_string(i), "v"));
    ASSERT_EQ(ApplyAll(puts).size(), puts.size());
  }
  Record Current(const std::string& key) {
    return db_->View()->Get(key).value().value_or(Record());
  }
  std::string ValueAsOf(const std::string& key, raft::Index index) {
    const std::optional<Record> record = GetAsOf(*db_->View(), key, index).value().record;
    return record ? record->value : "absent";
  }
  Contents ScanAsOf(raft::Index index, const std::string& first = "",
                    const std::string& last = "") {
    Contents found;
    EXPECT_TRUE(ForEachAsOf(*db_->View(), first, last, index, [&](const PastKey& past) {
      if (past.head) found.emplace(past.key, past.value);
      return true;
    }));
    return found;
  }
  Texts Versions(const std::string& key, raft::Index after = 0) {
    Texts found;
    const auto add = [&](const KeyVersion& version) {
      found.emplace_back(version.head ? version.value : "deleted");
      return true;
    };
    EXPECT_TRUE(ForEachVersion(*db_->View(), key, db_->history().floor, after, add));
    return found;
  }
  // Acts as the leader until nothing is due, and returns the number of commands.
  std::size_t MaintainAt(std::uint64_t clock_us) {
    std::size_t commands = 0;
    for (; db_->DueAt(clock_us, 1).history_steps > 0; ++commands) Apply(MaintainCommand(clock_us));
    return commands;
  }
  std::size_t HistoryRows() { return db_->View()->RowNames("h/", "h0", 1'000'000).value().size(); }
};

TEST(StoredRecord, OnlyVersionsAndLeasesNeedTheNewForm) {
  EXPECT_EQ(EncodeRecord({.mod_index = 5, .create_index = 5, .version = 1}, "v"), "\5\0v"s);
  EXPECT_EQ(DecodeRecord("\5\0v"s), (Record{{5, 0, 0, 5, 1, 0}, "v"}));
  constexpr std::uint64_t kMax = ~std::uint64_t{0};
  for (const RecordHead& head : {RecordHead{9, 0, 0, 5, 2, 0}, RecordHead{9, 0, 7, 9, 1, 3},
                                 RecordHead{kMax, kMax, kMax, kMax, kMax, kMax}}) {
    const std::string stored = EncodeRecord(head, "");
    EXPECT_EQ(DecodeRecord(stored), (Record{head, ""}));
    for (std::size_t size = 0; size < stored.size(); ++size) {
      EXPECT_FALSE(DecodeRecord(stored.substr(0, size)));
    }
  }
}

TEST(HistoryRows, SortByKeyAndThenByIndex) {
  const Texts keys{""s,
                   "\0"s,
                   "a"s,
                   "a\0"s,
                   "a\0\0"s,
                   "a\1"s,
                   "abcdefgh"s,
                   "abcdefgh\0"s,
                   "abcdefghi"s,
                   "\xff"s,
                   std::string(wire::kMaxKeyBytes, '\xff')};
  std::string previous;
  for (const std::string& key : keys) {
    for (const raft::Index index : {1ULL, 256ULL, ~0ULL}) {
      const std::string name = PastRow(key, index);
      EXPECT_LT(previous, name);
      EXPECT_LT(name.size() + 1, wire::kMaxStateNameBytes);
      std::string parsed;
      EXPECT_EQ(ParsePastRow(name, parsed), index);
      EXPECT_EQ(parsed, key);
      previous = name;
    }
  }
}

TEST(HistoryStatusTest, CoversOnlyRangesInsideThePrefix) {
  const auto covers = [](const std::string& prefix, const char* first, const char* last) {
    return HistoryStatus{.enabled = true, .prefix = prefix}.Covers(first, last);
  };
  EXPECT_TRUE(covers("", "", ""));
  EXPECT_TRUE(covers("a/", "a/", "a0"));
  EXPECT_TRUE(covers("a\xff", "a\xff", "b"));
  EXPECT_TRUE(covers("\xff", "\xff", ""));
  EXPECT_FALSE(covers("a/", "a/", "a00"));
  EXPECT_FALSE(covers("a/", "a/", ""));
  EXPECT_FALSE(covers("a/", "a", "a0"));
  EXPECT_FALSE(HistoryStatus().Covers("", ""));
}

TEST_F(HistoryTest, StoresNothingBeforeItIsOnOrOutsideThePrefix) {
  Write("a/old", "1");
  const raft::Index old = Write("a/old", "2");
  Apply(DisableCommand());
  Apply(MaintainCommand(kSecond));
  EXPECT_EQ(HistoryRows(), 0U);

  Apply(EnableCommand("a/"));
  Write("b", "1");
  Write("b", "2");
  EXPECT_EQ(Current("b").version, 1U);
  EXPECT_EQ(db_->history().changes, 0U);
  EXPECT_FALSE(db_->sessions().history_pending);

  Write("a/old", "3");
  EXPECT_EQ(Current("a/old").create_index, old);
  EXPECT_EQ(Current("a/old").version, 2U);
}

TEST_F(HistoryTest, ChecksItsCommands) {
  EXPECT_EQ(OutcomeOf(CompactCommand(0)), Outcome::kNoHistory);
  EXPECT_EQ(OutcomeOf(EnableCommand("a", 1)), Outcome::kRejected);
  EXPECT_EQ(OutcomeOf(EnableCommand("a", {}, 1)), Outcome::kRejected);
  const raft::Index on = Apply(EnableCommand("a")).index;
  EXPECT_EQ(OutcomeOf(EnableCommand("b")), Outcome::kOtherPrefix);
  EXPECT_EQ(ResultOf(Apply(EnableCommand("a", 0))).floor(), on);
  EXPECT_EQ(db_->history().retention_us, 0U);
  EXPECT_EQ(db_->history().max_bytes, wire::kDefaultHistoryBytes);
  EXPECT_EQ(OutcomeOf(CompactCommand(db_->applied().index + 1)), Outcome::kFutureIndex);
  EXPECT_EQ(OutcomeOf(CompactCommand(on)), Outcome::kDone);
  const Applied below = Apply(CompactCommand(on - 1));
  EXPECT_EQ(below.outcome, Outcome::kCompacted);
  EXPECT_EQ(below.have, on);
}

TEST_F(HistoryTest, EveryPastStateIsReadableAcrossFlushesAndRestarts) {
  const Texts keys{"a", "a\0"s, "b", "c", "long key with a common start 1", "z"};
  std::map<raft::Index, Contents> states{{Apply(EnableCommand("")).index, {}}};
  std::minstd_rand random(1);
  for (int step = 1; step <= 150; ++step) {
    Contents now = states.rbegin()->second;
    const std::string& key = keys[random() % keys.size()];
    const bool put = random() % 3 != 0;
    if (put) now[key] = std::to_string(step);
    if (!put) now.erase(key);
    states[Apply(put ? PutCommand(key, now[key]) : DeleteCommand(key)).index] = now;
    if (step % 60 == 0) Restart();
  }
  for (const auto& [index, state] : states) {
    EXPECT_EQ(ScanAsOf(index), state);
    EXPECT_EQ(ScanAsOf(index, "a\0"s, "c"),
              Contents(state.lower_bound("a\0"s), state.lower_bound("c")));
    for (const std::string& key : keys) {
      EXPECT_EQ(ValueAsOf(key, index), state.contains(key) ? state.at(key) : "absent");
    }
  }
}

TEST_F(HistoryTest, ListsVersionsAndChangesFromTheFloorOn) {
  Write("k", "before");
  Apply(EnableCommand(""));
  const raft::Index first = Write("k", "1");
  const raft::Index deleted = Apply(DeleteCommand("k")).index;
  const raft::Index again = Write("k", "2");
  EXPECT_EQ(Versions("k"), (Texts{"before", "1", "deleted", "2"}));
  EXPECT_EQ(Versions("k", first), (Texts{"deleted", "2"}));
  EXPECT_EQ(Versions("k", again), Texts());
  EXPECT_EQ(Versions("never"), Texts());
  EXPECT_EQ(Current("k").create_index, again);

  Apply(CompactCommand(deleted));
  MaintainAt(kSecond);
  EXPECT_EQ(Versions("k"), (Texts{"deleted", "2"}));
  const auto view = db_->View();
  Texts changes;
  EXPECT_TRUE(ForEachChange(*view, {}, [&](ChangePosition at, std::string_view key) {
    const ChangedRecords change = ReadChange(*view, at.index, key).value();
    changes.push_back(change.previous.value_or(Record()).value + ">" +
                      change.current.value_or(Record()).value);
    return true;
  }));
  EXPECT_EQ(changes, (Texts{"1>", ">2"}));
}

TEST_F(HistoryTest, KeepsKeysThatExpireOrEndWithTheirSession) {
  Apply(EnableCommand(""));
  const raft::Index session = Apply(OpenCommand(10 * kSecond)).index;
  wire::Command attach = PutCommand("attached", "a");
  attach.mutable_put()->set_attach(true);
  attach.mutable_session()->set_id(session);
  attach.mutable_session()->set_seq(1);
  wire::Command expiring = PutCommand("expiring", "e");
  expiring.mutable_put()->set_ttl_us(10 * kSecond);
  wire::Command touch;
  touch.mutable_touch()->set_key("expiring");
  touch.mutable_touch()->set_ttl_us(kSecond);
  const raft::Index before =
      ApplyAll({attach, expiring, touch, PutCommand("range", "r")}).back().index;
  EXPECT_EQ(db_->history().changes, 3U) << "a new TTL is no change";

  std::vector<wire::Command> ends(3);
  ends[0].mutable_close_session()->set_id(session);
  ends[1].mutable_expire();
  ends[1].set_stamp_us(2 * kSecond);
  ends[2].mutable_delete_range()->set_first("r");
  ends[2].mutable_delete_range()->set_max_keys(10);
  EXPECT_EQ(ScanAsOf(ApplyAll(ends).back().index), Contents());
  EXPECT_EQ(ScanAsOf(before), (Contents{{"attached", "a"}, {"expiring", "e"}, {"range", "r"}}));
}

TEST_F(HistoryTest, CoveredPutsAreAppliedAtOnce) {
  Apply(EnableCommand(""));
  const raft::Index before = Write("k", "1");
  const raft::Entry entry{3, before + 1, raft::EntryKind::kCommand,
                          Bytes::Copy(PutCommand("k", "2").SerializeAsString())};
  ASSERT_EQ(db_->ApplyAtOnce({&entry, 1}).size(), 1U);
  EXPECT_EQ(ValueAsOf("k", before), "1");
}

TEST_F(HistoryTest, TheFloorRisesAfterTheRetentionAndThenNothingIsDue) {
  const raft::Index on = Apply(EnableCommand("", 10 * kSecond)).index;
  const raft::Index first = Write("k", "1");
  EXPECT_EQ(MaintainAt(kSecond), 1U);
  const raft::Index second = Write("k", "2");
  EXPECT_EQ(MaintainAt(2 * kSecond - 1), 0U) << "at most one mark a second";
  EXPECT_EQ(MaintainAt(5 * kSecond), 1U);
  Restart();
  EXPECT_EQ(MaintainAt(11 * kSecond - 1), 0U);
  EXPECT_EQ(db_->history().floor, on);
  EXPECT_EQ(MaintainAt(11 * kSecond), 1U);
  EXPECT_EQ(db_->history().floor, first + 1);
  EXPECT_EQ(ValueAsOf("k", first + 1), "1");
  EXPECT_TRUE(db_->sessions().history_pending);

  EXPECT_EQ(MaintainAt(15 * kSecond), 1U);
  EXPECT_EQ(db_->history().floor, second + 1);
  EXPECT_EQ(db_->history().bytes, 0U);
  EXPECT_EQ(HistoryRows(), 1U);
  EXPECT_FALSE(db_->sessions().history_pending);
}

TEST_F(HistoryTest, TheSizeLimitRemovesOnlyWhatExceedsIt) {
  Apply(EnableCommand("", 0, wire::kMinHistoryBytes));
  const std::size_t value_bytes = 100'000;
  for (char fill = 'a'; fill <= 'z'; ++fill) Write("k", std::string(value_bytes, fill));
  MaintainAt(kSecond);
  const HistoryStatus status = db_->history();
  EXPECT_EQ(status.changes, wire::kMinHistoryBytes / value_bytes);
  EXPECT_LE(status.bytes, wire::kMinHistoryBytes);
  EXPECT_EQ(Versions("k").size(), status.changes);
  EXPECT_FALSE(db_->sessions().history_pending) << "no time limit needs the clock";
}

TEST_F(HistoryTest, RemovalTakesBoundedStepsAlsoWithinAnEntry) {
  Apply(EnableCommand(""));
  WriteMany(1'500);
  wire::Command delete_all;
  delete_all.mutable_range_transaction()->add_then()->mutable_delete_()->mutable_range()->set_last(
      "");
  ASSERT_EQ(OutcomeOf(delete_all), Outcome::kDone);
  Write("last", "v");
  Apply(DisableCommand());
  EXPECT_EQ(db_->DueAt(kSecond, 1).history_steps, 1U);
  for (const std::uint64_t left : {2'001U, 1'001U, 1U}) {
    Apply(MaintainCommand(kSecond));
    EXPECT_EQ(db_->history().changes, left);
    EXPECT_TRUE(db_->sessions().history_backlog);
    EXPECT_EQ(db_->DueAt(kSecond, 1).history_steps, 1 + left / 1'000);
    Restart();
  }
  EXPECT_EQ(MaintainAt(kSecond), 1U);
  EXPECT_EQ(HistoryRows(), 1U);
  EXPECT_EQ(db_->history().removed_below, db_->history().floor);
}

TEST_F(HistoryTest, RowsThatAwaitRemovalDoNotAffectANewPeriod) {
  Apply(EnableCommand("k"));
  Write("k", "1");
  Write("k", "2");
  Apply(DisableCommand());
  Write("k", "3");
  const raft::Index on = Apply(EnableCommand("")).index;
  Write("k", "4");
  EXPECT_EQ(ValueAsOf("k", on), "3");
  EXPECT_EQ(Versions("k"), (Texts{"3", "4"}));
}

TEST_F(HistoryTest, ARestoreKeepsTheSettingsAndTheClockButRaisesTheFloor) {
  Apply(EnableCommand("k", 10 * kSecond));
  Write("k", "1");
  MaintainAt(5 * kSecond);
  const raft::SnapshotMark mark = db_->Checkpoint(root_ / "copy").value();
  ASSERT_TRUE(AdoptDatabase(root_ / "copy", {}, mark));
  Open("copy");
  EXPECT_GT(db_->history().floor, mark.position.index);
  EXPECT_EQ(db_->history().prefix, "k");
  EXPECT_EQ(db_->history().retention_us, 10 * kSecond);
  EXPECT_EQ(db_->sessions().clock_us, 5 * kSecond);

  const raft::Entry first{4, 1 << 27, raft::EntryKind::kNoop, {}};
  ASSERT_TRUE(db_->Apply({&first, 1}));
  EXPECT_EQ(ReadHistoryStatus(*db_->View()).value().floor, first.index);
}

}  // namespace
}  // namespace quorate::storage::history_test
