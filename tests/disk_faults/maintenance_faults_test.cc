// Work that changes files loses nothing, whichever file operation fails. Each trial reopens the
// database before a later flush could mend its manifest.
#include <filesystem>

#include "storage/state/db/space/value_sweeper.h"
#include "tests/disk_faults/sample_database.h"

namespace quorate::storage::disk_faults::maintenance_faults_test {
namespace {

class MaintenanceFaults : public SampleDatabase, public testing::WithParamInterface<Fault::Kind> {
 protected:
  MaintenanceFaults() { options_.cache_bytes = 1 << 20; }

  // `rewrite` returns whether it has succeeded.
  void CheckRewrite(const std::function<bool(const Engine&)>& rewrite) const {
    ASSERT_TRUE(rewrite(*OpenEngine(FreshCopy(), {}).value()));
    ForEachFault({GetParam()}, [&](const Fault& fault) {
      auto engine = OpenEngine(FreshCopy(), {}).value();
      {
        const FaultyDisk disk(root_.path(), fault);
        if (!rewrite(*engine)) {
          EXPECT_EQ(engine->corruption().reason().empty(), !fails_reads_);
          EXPECT_TRUE(engine->GoOn() || !fails_reads_);
        }
        engine.reset();
      }
      EXPECT_EQ(HashOnDisk(path_), flushed_);
    });
  }

  DatabaseOptions options_ = kUncached;
  const bool fails_reads_ = GetParam() == Fault::kReadError || GetParam() == Fault::kFlippedBit;
  const std::size_t flushed_ = HashOnDisk(FreshCopy());
  const std::size_t applied_ = HashOf(*Open()->View());
};

INSTANTIATE_TEST_SUITE_P(Each, MaintenanceFaults,
                         testing::Values(Fault::kReadError, Fault::kFlippedBit, Fault::kWriteError,
                                         Fault::kNoSpace));

TEST_P(MaintenanceFaults, Flush) {
  ForEachFault({GetParam()}, [&](const Fault& fault) {
    auto db = Open(options_);
    Status status;
    {
      const FaultyDisk disk(root_.path(), fault);
      status = db->Flush();
      // RocksDB gives up its valid manifest only after several failed attempts to replace it.
      for (int retry = 0; retry < 4 && fault.kind == Fault::kNoSpace; ++retry) status = db->Flush();
    }
    if (!status) {
      ExpectCausedBy(fault, status.error());
      EXPECT_TRUE(fault.duration != Fault::kOnce || fault.kind == Fault::kWriteError)
          << status.error().message;
    }
    EXPECT_EQ(HashOf(*db->BulkView()), applied_);
    db.reset();
    const std::size_t reopened = HashOnDisk(path_);
    EXPECT_TRUE(reopened == applied_ || (!status && reopened == flushed_));
  });
}

// Raft snapshots and backups are made from a checkpoint's files.
TEST_P(MaintenanceFaults, Checkpoint) {
  auto db = Open(options_);
  ASSERT_TRUE(db->Flush());
  const std::string copy = root_ / "copy";
  ForEachFault({GetParam()}, [&](const Fault& fault) {
    for (const char* suffix : {"", ".tmp"}) std::filesystem::remove_all(copy + suffix);
    {
      const FaultyDisk disk(root_.path(), fault);
      const auto mark = db->Checkpoint(copy);
      if (!mark) return ExpectCausedBy(fault, mark.error());
      EXPECT_EQ(mark->position, db->applied());
    }
    EXPECT_EQ(HashOnDisk(copy), applied_);
  });
  db.reset();
  EXPECT_EQ(HashOnDisk(path_), applied_);
}

TEST_P(MaintenanceFaults, Opening) {
  ForEachFault({GetParam()}, [&](const Fault& fault) {
    FreshCopy();
    {
      const FaultyDisk disk(root_.path(), fault);
      if (const auto db = OpenDatabase(path_, options_)) {
        EXPECT_EQ((*db)->sessions().open, 1U);
        EXPECT_EQ((*db)->sessions().leases, 2U);
        EXPECT_TRUE((*db)->history().enabled);
      } else {
        ExpectCausedBy(fault, db.error());
      }
    }
    EXPECT_EQ(HashOnDisk(path_), flushed_);
  });
}

TEST_P(MaintenanceFaults, BackgroundCompaction) {
  CheckRewrite(
      [](const Engine& engine) { return engine.db->CompactRange({}, nullptr, nullptr).ok(); });
}

TEST_P(MaintenanceFaults, Reclaiming) {
  CheckRewrite([](const Engine& engine) {
    return engine.CompactTables(*engine.meta, TableNames(engine, *engine.meta), kLastLevel,
                                1 << 20) == ReclaimStep::kCompacted;
  });
}

TEST_P(MaintenanceFaults, Sweep) {
  CheckRewrite([](const Engine& engine) {
    return SweepValueTables(engine, TableNames(engine, *engine.values->family()), 0) ==
           ReclaimStep::kCompacted;
  });
}

}  // namespace
}  // namespace quorate::storage::disk_faults::maintenance_faults_test
