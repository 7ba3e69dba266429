// Long values are stored once, and are swept only when nothing needs them.
#include <gtest/gtest.h>

#include <fstream>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/state/commands/features.h"
#include "storage/state/db/cached_past.h"
#include "storage/state/db/database_view.h"
#include "storage/state/db/space/garbage_estimator.h"
#include "storage/state/db/space/value_sweeper.h"
#include "storage/state/db/sst_ingester.h"
#include "storage/state/db/state_applier.h"
#include "storage/state/history/read_history.h"
#include "storage/state/watch/saved_changes.h"
#include "storage/state/watch/watch_page.h"
#include "tests/support/parsed_pages.h"
#include "tests/support/storage_test_util.h"
#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::range_commands::separate_values_test {
namespace {

std::string Long(char letter) {
  std::string value(300'000, letter);
  return value;
}

// Applies, flushes and sweeps step by step, without threads.
class SeparateValues : public testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(applier_.Load()); }

  raft::Index next() const { return layers_->applied().index + 1; }
  raft::Index Apply(const raft::Entry& entry) {
    const auto applied = applier_.Apply({&entry, 1}, StateMachine::Cost::kMayReadDisk);
    EXPECT_EQ(applied.value().at(0).outcome, Outcome::kDone);
    return entry.index;
  }
  template <typename Fill>
  void Run(Fill fill) {
    wire::Command command;
    fill(command);
    Must(command);
  }
  raft::Index Must(const wire::Command& command) {
    return Apply({1, next(), raft::EntryKind::kCommand, Bytes::Copy(command.SerializeAsString())});
  }
  void Upgrade(std::uint32_t version = feature::kSeparateValues) {
    raft::Configuration configuration;
    configuration.incarnation = 1;
    configuration.feature_version = version;
    configuration.members.push_back({.id = 1, .uuid = {1, 1}, .address = "127.0.0.1:7101"});
    configuration.voters.incoming = {1};
    Apply(ConfigurationEntry(next(), configuration));
  }
  void EnableHistory() {
    Run([](wire::Command& command) { command.mutable_change_history()->set_enable(""); });
  }
  void CompactHistory() {
    Put("other", "short");
    Run([](wire::Command& command) { command.mutable_compact_history(); });
    Run([](wire::Command& command) { command.mutable_maintain_history(); });
  }
  raft::Index Put(const std::string& key, const std::string& value) {
    return Apply(PutEntry(next(), key, value));
  }
  raft::Index PutAndFlush(char letter) {
    const raft::Index index = Put("k", Long(letter));
    Flush();
    return index;
  }
  void Flush() {
    ASSERT_TRUE(layers_->Freeze());
    ASSERT_TRUE(SstIngester(*engine_).IngestLayer(*layers_->frozen(), [] {}));
    layers_->DropFrozen();
  }
  // Returns the first step that sweeps nothing. A new sweeper has no postponed lookups.
  ReclaimStep Sweep() {
    ReclaimStep step = ReclaimStep::kCompacted;
    for (int i = 0; i < 10 && step == ReclaimStep::kCompacted; ++i) {
      step = ValueSweeper(*engine_, layers_).Run({.per_deleted = 32, .per_overwritten = 32}, {});
    }
    return step;
  }
  void LoseAllValues() {
    rocksdb::ColumnFamilyHandle& family = *engine_->values->family();
    const ValueStore::Sweep everything([](std::string_view) { return true; });
    for (const TableInfo& table : ListTables(*engine_, family)) {
      engine_->CompactTables(family, {table.name}, kLastLevel, 1 << 30);
    }
  }
  // The previous value that a watcher gets for the only change of an entry.
  std::string Previous(const ChangeLog& log, raft::Index index) const {
    wire::WatchPage page;
    const WatchedRange all{"", "", true, SkippedChanges()};
    const WatchProgress progress =
        FillDurablePage(log, *View(), all, index - 1, index, page).value();
    return progress.compacted_through != 0 ? "(compacted)" : page.changes().at(0).previous();
  }
  bool NeedsDisk(raft::Index index, bool with_previous) const {
    wire::WatchPage page;
    const WatchedRange all{"", "", with_previous, SkippedChanges()};
    return FillPage(changes_, all, index - 1, index, page).needs_disk;
  }
  // The first letter of each separate value.
  std::string Stored() const {
    const std::unique_ptr<rocksdb::Iterator> value(
        engine_->db->NewIterator({}, engine_->values->family()));
    std::string letters;
    for (value->SeekToFirst(); value->Valid(); value->Next()) letters += value->value()[0];
    return letters;
  }
  std::unique_ptr<DatabaseView> View() const {
    return std::make_unique<DatabaseView>(engine_, layers_);
  }
  static bool Has(const ReadableState& state, raft::Index index, char letter) {
    return GetAsOf(state, "k", index).value().record.value_or(Record()).value == Long(letter);
  }

  TemporaryDirectory root_{"separate_values"};
  const std::shared_ptr<Engine> engine_ = OpenEngine(root_ / "db", {}).value();
  const std::shared_ptr<MemtableLayers> layers_ =
      std::make_shared<MemtableLayers>(raft::Position(), 1 << 30);
  const RecordCache cache_{0};
  const StateReader reader_{*engine_, layers_, cache_};
  ChangeLog changes_{0, 64 << 20};
  StateApplier applier_{reader_, *layers_, changes_, std::nullopt, {}, [](std::uint64_t) {}};
};

TEST_F(SeparateValues, TheFormatWaitsForItsFeatureVersionAndOldRecordsStayReadable) {
  Upgrade(feature::kSeparateValues - 1);
  EnableHistory();
  const raft::Index old = PutAndFlush('a');
  EXPECT_EQ(engine_->values->family(), nullptr);
  Upgrade();
  const raft::Index now = PutAndFlush('b');
  EXPECT_EQ(Stored(), "b");
  EXPECT_TRUE(Has(*View(), old, 'a'));
  EXPECT_TRUE(Has(*View(), now, 'b'));
}

TEST_F(SeparateValues, APastVersionKeepsItsValueUntilTheHistoryIsCompacted) {
  Upgrade();
  EnableHistory();
  const raft::Index first = PutAndFlush('a');
  const raft::Index second = Put("k", Long('b'));
  PutAndFlush('c');
  EXPECT_EQ(Sweep(), ReclaimStep::kIdle);
  EXPECT_EQ(Stored(), "abc");
  EXPECT_TRUE(Has(*View(), first, 'a'));
  EXPECT_TRUE(Has(*View(), second, 'b'));
  CompactHistory();
  EXPECT_EQ(Sweep(), ReclaimStep::kNeedsFlush);
  EXPECT_EQ(Stored(), "abc") << "a crash would bring the history back";
  Flush();
  EXPECT_EQ(Sweep(), ReclaimStep::kIdle);
  EXPECT_EQ(Stored(), "c");
}

TEST_F(SeparateValues, AViewKeepsOnlyTheValuesThatItCanSee) {
  Upgrade();
  const raft::Index first = PutAndFlush('a');
  std::unique_ptr<DatabaseView> view = View();
  for (const char letter : {'b', 'c', 'd'}) PutAndFlush(letter);
  EXPECT_EQ(Sweep(), ReclaimStep::kIdle);
  EXPECT_EQ(Stored(), "ad");
  EXPECT_TRUE(Has(*view, first, 'a'));
  view.reset();
  EXPECT_EQ(Sweep(), ReclaimStep::kIdle);
  EXPECT_EQ(Stored(), "d");
}

TEST_F(SeparateValues, ADeleteFreesTheTable) {
  Upgrade();
  PutAndFlush('a');
  Run([](wire::Command& command) { command.mutable_delete_()->set_key("k"); });
  EXPECT_EQ(Sweep(), ReclaimStep::kNeedsFlush);
  Flush();
  EXPECT_EQ(Sweep(), ReclaimStep::kIdle);
  EXPECT_TRUE(ListTables(*engine_, *engine_->values->family()).empty());
}

TEST_F(SeparateValues, ACorruptTableIsReportedAndLeftOutOfLaterSweeps) {
  Upgrade();
  PutAndFlush('a');
  const std::string table = ListTables(*engine_, *engine_->values->family()).at(0).name;
  std::fstream(root_ / ("db/" + table)).seekp(100) << "rot";
  engine_->block_cache->EraseUnRefEntries();  // RocksDB 11 caches the block while it ingests.
  for (const char letter : {'b', 'c'}) PutAndFlush(letter);
  EXPECT_EQ(Sweep(), ReclaimStep::kFailed);
  EXPECT_NE(engine_->corruption().reason().find(table), std::string::npos);
  const raft::Index last = PutAndFlush('d');
  EXPECT_EQ(Sweep(), ReclaimStep::kIdle);
  EXPECT_EQ(ListTables(*engine_, *engine_->values->family()).size(), 2U);
  EXPECT_TRUE(Has(*View(), last, 'd'));
}

TEST_F(SeparateValues, AMissingValueIsCorruptionButHeadsDoNotReadIt) {
  Upgrade();
  EnableHistory();
  const raft::Index first = PutAndFlush('a');
  PutAndFlush('b');
  LoseAllValues();
  int visited = 0;
  const auto count = [&](const auto&...) { return ++visited > 0; };
  const auto is_corrupt = [](const auto& read) {
    return !read && read.error().code == ErrorCode::kCorrupt;
  };
  EXPECT_TRUE(is_corrupt(reader_.Get("k")));
  EXPECT_TRUE(is_corrupt(reader_.ForEach("", "", count)));
  EXPECT_TRUE(is_corrupt(GetChangedAsOf(*View(), "k", first)));
  EXPECT_TRUE(is_corrupt(ForEachAsOf(*View(), "", "", first, count)));
  EXPECT_EQ(visited, 0);
  EXPECT_TRUE(View()->ForEachHead("", "", ReadableState::Caching::kBypass, count));
  EXPECT_TRUE(ForEachAsOf(*View(), "", "", first, count, /*with_values=*/false));
  EXPECT_EQ(visited, 2);
}

TEST_F(SeparateValues, AReferenceInAMemtableKeepsItsValueForAView) {
  Upgrade();
  EnableHistory();
  const raft::Index first = PutAndFlush('a');
  Must(DeleteCommand("k"));
  EXPECT_LT(layers_->bytes(), Long('a').size());
  if (const auto cached = TryReadReplaced(*layers_, *engine_, "k", first)) {
    EXPECT_TRUE(cached->record.value_or(Record()).value == Long('a'));
  }
  std::unique_ptr<DatabaseView> view = View();
  CompactHistory();
  Flush();
  Sweep();
  EXPECT_TRUE(Has(*view, first, 'a'));
  view.reset();
  Sweep();
  EXPECT_EQ(Stored(), "");
}

TEST_F(SeparateValues, OnlyTheFirstWatcherOfPreviousValuesReadsThem) {
  Upgrade();
  EnableHistory();
  PutAndFlush('a');
  const raft::Index index = Put("k", Long('b'));
  EXPECT_FALSE(NeedsDisk(index, /*with_previous=*/false));
  EXPECT_TRUE(NeedsDisk(index, /*with_previous=*/true));
  EXPECT_TRUE(Previous(changes_, index) == Long('a'));
  EXPECT_FALSE(NeedsDisk(index, /*with_previous=*/true));
  EXPECT_FALSE(NeedsDisk(Put("k", "c"), /*with_previous=*/true)) << "its value was in memory";
}

// The parameter says whether the keys have history.
class UnreadValues : public SeparateValues, public testing::WithParamInterface<bool> {
 protected:
  void SetUp() override {
    SeparateValues::SetUp();
    Upgrade();
    if (GetParam()) EnableHistory();
  }
  // Deletes several flushed values, one by one. Returns the index of the last delete.
  raft::Index PutFlushAndDelete() {
    const Names keys = {"a", "b", "c", "d", "e", "f"};
    for (const std::string& key : keys) Put(key, value_);
    Flush();
    for (const std::string& key : keys) Must(DeleteCommand(key));
    const raft::Index last = next() - 1;
    if (GetParam()) CompactHistory();
    Flush();
    return last;
  }
  std::unique_ptr<ChangeLog> RestartedLog() const {
    const raft::Index last = next() - 1;
    auto log = std::make_unique<ChangeLog>(last, 64 << 20);
    RestoreChanges(SaveChanges(changes_, last, 4 << 20), last, *log);
    return log;
  }

  const std::string value_ = std::string(60'000, 'v');
};
INSTANTIATE_TEST_SUITE_P(WithAndWithoutHistory, UnreadValues, testing::Bool());

TEST_P(UnreadValues, APreviousValueOutlivesTheSweep) {
  const raft::Index index = PutFlushAndDelete();
  EXPECT_TRUE(NeedsDisk(index, /*with_previous=*/true));
  Sweep();
  EXPECT_EQ(Stored(), "");
  EXPECT_TRUE(Previous(changes_, index) == value_);
}

TEST_P(UnreadValues, APreviousValueOutlivesARestart) {
  const raft::Index index = PutFlushAndDelete();
  const std::unique_ptr<ChangeLog> restarted = RestartedLog();
  LoseAllValues();
  EXPECT_TRUE(Previous(*restarted, index) == value_);
}

TEST_P(UnreadValues, AnUnreadablePreviousValueIsNeverLeftOutSilently) {
  const raft::Index index = PutFlushAndDelete();
  LoseAllValues();
  EXPECT_EQ(Previous(changes_, index), "(compacted)");
  EXPECT_NE(engine_->corruption().reason(), "");
  EXPECT_EQ(Previous(*RestartedLog(), index), "(compacted)");
}

// In the following tests, any read of a flushed value would fail its command.
TEST_P(UnreadValues, DeletesAndOverwritesReadNone) {
  for (const char* key : {"a", "b", "c", "d", "e", "f", "g", "h"}) Put(key, value_);
  const raft::Index last = Put("i", value_);
  Flush();
  LoseAllValues();
  Must(DeleteCommand("a"));
  Run([](wire::Command& command) {
    command.mutable_delete_range()->set_last("c");
    command.mutable_delete_range()->set_max_keys(10);
  });
  Must(Do({DeleteOp(Under("d")), DeleteOp(Key("c")), PutOp("f")}));
  Run([](wire::Command& command) {
    wire::Transaction& transaction = *command.mutable_transaction();
    wire::Compare& compare = *transaction.add_compare();
    compare.set_key("e");
    compare.set_mod_index(0);
    transaction.add_otherwise()->mutable_delete_()->set_key("e");
    transaction.add_otherwise()->mutable_put()->set_key("g");
  });
  Put("h", "short");
  Run([&](wire::Command& command) {
    command.mutable_compare_and_set()->set_key("i");
    command.mutable_compare_and_set()->set_mod_index(last);
  });
  EXPECT_EQ(View()->Keys("", "", 10).value(), (Names{"f", "g", "h", "i"}));
  if (GetParam()) CompactHistory();
}

TEST_P(UnreadValues, TheEndsOfLeasesSessionsAndTtlsReadNone) {
  Must(At(kSecond, GrantCommand(1)));
  Must(Do({PutOp("leased", value_, 1)}));
  const raft::Index session = Must(OpenCommand(10 * kSecond));
  wire::Command attached = PutCommand("attached", value_);
  attached.mutable_put()->set_attach(true);
  Must(InSession(session, 1, attached));
  wire::Command expiring = PutCommand("expiring", value_);
  expiring.mutable_put()->set_ttl_us(kSecond);
  Must(expiring);
  Flush();
  LoseAllValues();
  Run([](wire::Command& command) { command.mutable_revoke_lease()->set_id(1); });
  Run([&](wire::Command& command) { command.mutable_close_session()->set_id(session); });
  Run([](wire::Command& command) {
    command.set_stamp_us(3 * kSecond);
    command.mutable_expire();
  });
  EXPECT_EQ(View()->Keys("", "", 10).value(), Names());
}

TEST_P(UnreadValues, ComparisonsCountsAndListsOfKeysReadNone) {
  Put("a", "short");
  Put("b", "short");
  const raft::Index past = Put("k", value_);
  Put("k", value_);
  Flush();
  LoseAllValues();
  for (const wire::KeyRange& range : {Key("k"), Under("k")}) {
    Must(If({CountIs(range, 1), Compared(range, &wire::RangeCompare::set_version, 1)}));
    if (GetParam()) Must(If({Unchanged(range, past)}));
    for (const raft::Index as_of : {raft::Index{0}, GetParam() ? past : 0}) {
      Operations reads(2, ReadOp(range, as_of));
      reads[0].mutable_read()->set_count_only(true);
      reads[1].mutable_read()->set_keys_only(true);
      Must(Do(reads));
    }
  }
  wire::RangeOperation limited = ReadOp(Between("a", "z"));
  limited.mutable_read()->set_limit(1);
  Must(Do({limited}));
}

// Deletes of unread values that have four times the size of the log.
class UnreadBurst : public testing::Test {
 protected:
  static constexpr std::size_t kLogBytes = 4 << 20;
  static constexpr std::size_t kValueBytes = 32 << 10;
  static constexpr raft::Index kLast = 4 * kLogBytes / kValueBytes;

  UnreadBurst() {
    for (raft::Index index = 1; index <= kLast; ++index) {
      log_.Add({index, "k", std::nullopt, std::nullopt},
               {.deferred = values_.Add({index, "k"}, kValueBytes)});
    }
  }
  void Load(raft::Index index) {
    EXPECT_TRUE(values_.Release(ValueName{index, "k"}.Encode()));
    EXPECT_LE(log_.bytes(), kLogBytes);
  }

  DeferredValues values_{[](const DeferredValue::List& values) {
    for (const auto& value : values) value->Set(std::string(value->size(), 'v'));
  }};
  ChangeLog log_{0, kLogBytes};
};

TEST_F(UnreadBurst, AWatcherFollowsAtItsOwnPace) {
  for (raft::Index index = 1; index <= kLast; ++index) {
    Load(index);
    ASSERT_LT(log_.compacted_through(), index);
  }
  EXPECT_GE(log_.compacted_through(), kLast / 4 * 3);
}

TEST_F(UnreadBurst, LoadsInAnotherOrderKeepTheNewestChanges) {
  for (raft::Index index = kLast; index > 0; --index) Load(index);
  EXPECT_GE(log_.compacted_through(), kLast / 4 * 3);
  EXPECT_LT(log_.compacted_through(), kLast / 8 * 7);
}

TEST_F(UnreadBurst, TheLoadedValuesOfOneLargeDeleteAreBounded) {
  constexpr std::size_t kValues = 100;
  constexpr std::size_t kLongBytes = 1 << 20;
  constexpr raft::Index kDelete = kLast + 1;
  for (std::size_t number = 0; number < kValues; ++number) {
    const std::string key = std::to_string(number);
    log_.Add({kDelete, key, std::nullopt, std::nullopt},
             {.deferred = values_.Add({kDelete, key}, kLongBytes)});
  }
  for (std::size_t number = 0; number < kValues; ++number) {
    const std::string key = std::to_string(number);
    EXPECT_TRUE(values_.Release(ValueName{kDelete, key}.Encode()));
    EXPECT_LT(log_.bytes(), kLogBytes + 80 * kLongBytes);
    EXPECT_TRUE(number > 60 || log_.compacted_through() < kDelete) << number;
  }
  EXPECT_EQ(log_.compacted_through(), kDelete);
}

TEST_F(UnreadBurst, SavingMoreThanFitsSavesTheNewestChanges) {
  ChangeLog restarted(kLast, 2 * kLogBytes);
  RestoreChanges(SaveChanges(log_, kLast, 2 * kLogBytes), kLast, restarted);
  EXPECT_LT(restarted.compacted_through(), kLast / 8 * 7);
}

// Each table has `bytes`, of which the given percentage is overwritten.
std::string Planned(const std::vector<std::uint64_t>& percentages, std::uint64_t bytes = 8 << 20,
                    std::uint64_t free_bytes = 1 << 30) {
  std::vector<ValueAmounts> tables;
  for (const std::uint64_t percentage : percentages) {
    const std::uint64_t live = bytes * (100 - percentage) / 100;
    tables.push_back({.live = live, .overwritten = bytes - live, .live_disk_bytes = live});
  }
  std::string marks(tables.size(), '.');
  char mark = 'x';
  for (const SweepPlan& plan : PlanSweeps(tables, {1, 0.75, free_bytes})) {
    marks.replace(plan.begin, plan.end - plan.begin, plan.end - plan.begin, mark++);
  }
  return marks;
}

TEST(SweepPlan, ATableIsSweptWithItsNeighboursOnceMostOfItIsGarbage) {
  EXPECT_EQ(Planned({0, 45, 50, 45, 0}), ".....");
  EXPECT_EQ(Planned({0, 45, 60, 45, 0}), ".xxx.");
}

TEST(SweepPlan, OneRoundPlansAllSweepsWithTheBestFirst) {
  EXPECT_EQ(Planned({60, 0, 0, 90, 45, 0, 0, 70}), "z..xx..y");
  const std::vector<ValueAmounts> tables(30'000, {.live = 4 << 20, .overwritten = 12 << 20});
  std::size_t planned = 0;
  for (const SweepPlan& plan : PlanSweeps(tables, {1, 0.75})) {
    ASSERT_EQ(plan.begin, planned);
    planned = plan.end;
  }
  EXPECT_EQ(planned, tables.size());
}

TEST(SweepPlan, SmallTablesAreMerged) {
  EXPECT_EQ(Planned({0, 0, 0}, 10'000), "xxx");
  EXPECT_EQ(Planned({0}, 10'000), ".");
}

TEST(SweepPlan, AFullDiskStillDropsTablesThatAreAllGarbage) {
  EXPECT_EQ(Planned({90, 100, 90}, 8 << 20, /*free_bytes=*/0), ".x.");
}

}  // namespace
}  // namespace quorate::storage::range_commands::separate_values_test
