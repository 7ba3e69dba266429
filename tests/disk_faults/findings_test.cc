// Confirming and forgetting corruption, and what a damaged database can still do.
#include <rocksdb/version.h>

#include <filesystem>
#include <fstream>

#include "storage/state/db/confirm_corruption.h"
#include "tests/disk_faults/sample_database.h"

namespace quorate::storage::disk_faults::findings_test {
namespace {

using AfterAFailure = SampleDatabase;

TEST_F(AfterAFailure, EarlierEntriesAreReportedAndFlushed) {
  auto db = Open();
  const raft::Index first = db->applied().index + 1;
  wire::Command open;
  open.mutable_open_session()->set_ttl_us(1'000'000);
  const std::vector batch = {EntryOf(first, open), PutEntry(first + 1, "k101", "lost")};
  {
    const FaultyDisk disk(root_.path(), {Fault::kReadError, Fault::kFromThenOn, 1});
    EXPECT_EQ(db->Apply(batch).value().size(), 1U);
  }
  EXPECT_TRUE(db->ApplyAtOnce(std::span(batch).last(1)).empty());
  const auto failed = db->Apply(std::span(batch).last(1));
  ASSERT_FALSE(failed);
  EXPECT_EQ(failed.error().code, ErrorCode::kCorrupt);
  EXPECT_TRUE(db->Flush());
  db.reset();
  db = OpenDatabase(path_, kUncached).value();
  EXPECT_EQ(db->applied().index, first);
  EXPECT_NE(ValueOf(*db, "k101"), "lost");
}

class Findings : public SampleDatabase {
 protected:
  void Note(const char* what) const { engine_.corruption().Note(Error{ErrorCode::kCorrupt, what}); }
  bool HasMarker() const { return std::filesystem::exists(path_ + "/corruption-found"); }
  void DamageFirstBlocks(rocksdb::ColumnFamilyHandle& family) const {
    for (const std::string& name : TableNames(engine_, family))
      std::fstream(path_ + "/" + name) << "rot";
  }
  ReclaimStep Compact(rocksdb::ColumnFamilyHandle& family) const {
    return engine_.CompactTables(family, TableNames(engine_, family), kLastLevel, 1 << 20);
  }
  void FailCompactions() const {
    const FaultyDisk disk(root_.path(), {Fault::kReadError, Fault::kFromThenOn, 1});
    EXPECT_TRUE(engine_.db->CompactRange({}, nullptr, nullptr).IsCorruption());
    EXPECT_EQ(Compact(*engine_.data), ReclaimStep::kFailed);
  }
  bool ConfirmDuring(std::function<void()> action) const {
    const auto once = [&] {
      if (action) std::exchange(action, nullptr)();
    };
    const FaultyDisk disk(root_.path(), {.on_read = once});
    return ConfirmCorruptionIn(engine_);
  }

  Machine machine_{OpenEngine(FreshCopy(), {}).value()};
  const Engine& engine_ = *machine_.engine;
};

TEST_F(Findings, ATransientErrorIsForgottenCompletely) {
  FailCompactions();
  engine_.UpdateAutoCompactions();
  EXPECT_TRUE(HasMarker() && engine_.db->GetOptions().disable_auto_compactions);
  EXPECT_FALSE(ConfirmCorruptionIn(engine_));
  EXPECT_EQ(engine_.corruption().reason(), "");
  EXPECT_FALSE(HasMarker() || engine_.db->GetOptions().disable_auto_compactions);
  EXPECT_TRUE(engine_.listener->CompactsRecords());
  EXPECT_EQ(Compact(*engine_.data), ReclaimStep::kCompacted);
}

TEST_F(Findings, ACompactionThatKeepsFailingRecurs) {
  for (const bool recurs : {false, false, false, true}) {
    FailCompactions();
    EXPECT_EQ(ConfirmCorruptionIn(engine_), recurs);
  }
}

TEST_F(Findings, DamageRecursAlthoughItsBlockIsCached) {
  machine_.Hash();
  DamageFirstBlocks(*engine_.data);
  Note("found");
  EXPECT_TRUE(ConfirmCorruptionIn(engine_));
  EXPECT_TRUE(HasMarker());
}

TEST_F(Findings, ANewOneSurvivesAConfirmation) {
  Note("old");
  EXPECT_FALSE(ConfirmDuring([&] { Note("new"); }));
  EXPECT_EQ(engine_.corruption().reason(), "new");
  EXPECT_TRUE(HasMarker());
}

TEST_F(Findings, TablesMayDisappearDuringAConfirmation) {
  Note("found");
  EXPECT_FALSE(ConfirmDuring([&] { EXPECT_EQ(Compact(*engine_.meta), ReclaimStep::kCompacted); }));
}

TEST_F(Findings, AMalformedRecordRecurs) {
  ASSERT_TRUE(engine_.db->Put({}, "malformed", "").ok());
  ASSERT_FALSE(machine_.reader.Get("malformed"));
  Note("found");
  EXPECT_TRUE(ConfirmCorruptionIn(engine_));
}

TEST_F(Findings, AMissingValueRecursUnlessItIsGarbage) {
  const ValueStore::Sweep everything([](std::string_view) { return true; });
  ASSERT_EQ(Compact(*engine_.values->family()), ReclaimStep::kCompacted);
  std::string record;
  engine_.corruption().Note(
      engine_.values->Resolve(Family::kRecords, "garbage", {kPast, {}, 1}, {}, record));
  EXPECT_FALSE(ConfirmCorruptionIn(engine_));
  ASSERT_FALSE(machine_.reader.Get("k135"));
  Note("found");
  EXPECT_TRUE(ConfirmCorruptionIn(engine_));
}

#if ROCKSDB_MAJOR < 9  // Later versions may always read some block of an older table.
TEST_F(Findings, DamageInOlderTablesDoesNotStopAFlush) {
  machine_.Run(RecentWrites());
  const std::string last = machine_.reader.Get("k158").value().value().value;
  DamageFirstBlocks(*engine_.data);
  DamageFirstBlocks(*engine_.meta);
  engine_.block_cache->EraseUnRefEntries();
  machine_.Flush();
  EXPECT_TRUE(HasMarker());
  const auto reopened = OpenEngineToRead(path_, {}).value();
  EXPECT_EQ(reopened->Position().value(), machine_.layers->applied());
  EXPECT_EQ(GetSharedFromRocksDb(*reopened, "k158", {}, true).value().value().value(), last);
}
#endif

}  // namespace
}  // namespace quorate::storage::disk_faults::findings_test
