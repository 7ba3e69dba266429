// The state machine and its disk: copies of it, a disk without room, bytes that change.
#include <gtest/gtest.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <memory>
#include <thread>

#include "src/node/snapshot/snapshot.h"
#include "storage/state/db/database.h"
#include "storage/state/env/page_cache.h"
#include "storage/state/env/table_deletion_guard.h"
#include "storage/state/env/translated_errors.h"
#include "storage/state/db/space/reclaimer.h"
#include "tests/support/storage_test_util.h"

namespace {

std::atomic<bool> reads_nothing_without_waiting{false};

}  // namespace

// In front of the C library's. Linux 5.9 and 5.10 may answer 0 too where they would have to wait
// (preadv2(2), BUGS).
extern "C" ssize_t preadv2(int file, const iovec* parts, int count, off_t offset, int flags) {
  if ((flags & RWF_NOWAIT) != 0 && reads_nothing_without_waiting) return 0;
  return ::preadv64v2(file, parts, count, offset, flags);
}

namespace rocksdb {

// What RocksDB makes of an errno (env/io_posix.h, which it keeps to itself).
IOStatus IOError(const std::string& context, const std::string& file_name, int err_number);

}  // namespace rocksdb

namespace quorate::storage {
namespace {

namespace fs = std::filesystem;

std::unique_ptr<StateMachine> Open(const std::string& path, const DatabaseOptions& options = {}) {
  auto db = OpenDatabase(path, options);
  EXPECT_TRUE(db) << db.error().message;
  return db ? std::move(*db) : nullptr;
}

raft::Configuration SomeConfiguration() {
  raft::Configuration configuration = raft::Configuration::Bootstrap({{1, {}, "a:1"}});
  configuration.incarnation = 77;
  return configuration;
}

std::vector<std::string> NamesIn(const std::string& directory) {
  std::vector<std::string> names;
  for (const auto& item : fs::directory_iterator(directory)) {
    names.push_back(item.path().filename());
  }
  std::sort(names.begin(), names.end());
  return names;
}

class DatabaseDiskTest : public testing::Test {
 protected:
  TemporaryDirectory root_{"database_disk"};
};

TEST_F(DatabaseDiskTest, ACheckpointHoldsExactlyItsPosition) {
  const auto db = Open(root_ / "db");
  ApplyNumbers(*db, 1, 100);
  const auto mark = db->Checkpoint(root_ / "copy");
  ASSERT_TRUE(mark) << mark.error().message;
  EXPECT_EQ(mark->position, (raft::Position{100, 1}));
  EXPECT_EQ(mark->configuration, raft::Configuration());
  EXPECT_EQ(db->flushed(), (raft::Position{100, 1})) << "it is flushed on the way";
  ApplyNumbers(*db, 101, 200);
  const auto copy = Open(root_ / "copy");
  EXPECT_EQ(copy->applied(), mark->position);
  EXPECT_EQ(ValueOf(*copy, "k"), "99");
  EXPECT_EQ(ValueOf(*copy, "key 99"), "99");
  EXPECT_EQ(ValueOf(*copy, "key 101"), "(none)");
  EXPECT_EQ(ValueOf(*db, "k"), "199");
}

std::string EndOf(const fs::path& path) {
  std::ifstream file(path, std::ios::binary);
  file.seekg(-static_cast<std::streamoff>(kTableEndBytes), std::ios::end);
  return {std::istreambuf_iterator<char>(file), {}};
}

// What fetching a snapshot relies on (IncomingSnapshot): not even tables of the same name, length
// and contents end alike, unless they are one.
TEST_F(DatabaseDiskTest, TablesSayAtTheirEndWhoseTheyAre) {
  for (const char* name : {"one", "other"}) {
    const auto db = Open(root_ / name);
    ApplyNumbers(*db, 1, 2'000);
    ASSERT_TRUE(db->Checkpoint(root_ / (std::string(name) + "-copy")));
    ASSERT_TRUE(db->Checkpoint(root_ / (std::string(name) + "-again")));
  }
  std::size_t compared = 0;
  for (const auto& item : fs::directory_iterator(root_ / "one-copy")) {
    const fs::path name = item.path().filename();
    if (name.extension() != ".sst" || item.file_size() <= kTableEndBytes) continue;
    const std::string end = EndOf(item.path());
    ASSERT_EQ(end.size(), kTableEndBytes);
    const fs::path again = fs::path(root_ / "one-again") / name;  // unless it was compacted since
    if (fs::exists(again)) {
      EXPECT_EQ(end, EndOf(again));
    }
    const fs::path other = fs::path(root_ / "other-copy") / name;
    ASSERT_TRUE(fs::exists(other)) << name;
    EXPECT_EQ(fs::file_size(other), item.file_size());
    EXPECT_NE(end, EndOf(other));
    ++compared;
  }
  EXPECT_GT(compared, 0U);
}

TEST_F(DatabaseDiskTest, TheConfigurationTravelsAndIsReadBack) {
  {
    const auto db = Open(root_ / "db");
    EXPECT_EQ(db->configuration(), std::nullopt);
    ASSERT_TRUE(db->Apply(std::vector{ConfigurationEntry(1, SomeConfiguration())}));
    EXPECT_EQ(db->configuration(), SomeConfiguration());
    const auto mark = db->Checkpoint(root_ / "copy");
    ASSERT_TRUE(mark);
    EXPECT_EQ(mark->configuration, SomeConfiguration());
    ASSERT_TRUE(db->Flush());
  }
  EXPECT_EQ(Open(root_ / "db")->configuration(), SomeConfiguration());
  EXPECT_EQ(Open(root_ / "copy")->configuration(), SomeConfiguration());
}

TEST_F(DatabaseDiskTest, ACheckpointOfNothing) {
  const auto mark = Open(root_ / "db")->Checkpoint(root_ / "copy");
  ASSERT_TRUE(mark) << mark.error().message;
  EXPECT_EQ(mark->position, raft::Position());
  EXPECT_EQ(Open(root_ / "copy")->applied(), raft::Position());
}

TEST_F(DatabaseDiskTest, LookingAtACheckpointWritesNothingIntoIt) {
  const auto db = Open(root_ / "db");
  ApplyNumbers(*db, 1, 100);
  ASSERT_TRUE(db->Checkpoint(root_ / "copy"));
  for (const std::string& name : NamesIn(root_ / "copy")) {
    EXPECT_FALSE(name.starts_with("LOG") || name == "LOCK") << name;
  }
}

TEST_F(DatabaseDiskTest, ACheckpointThatIsThereIsNotOverwritten) {
  const auto db = Open(root_ / "db");
  ASSERT_TRUE(db->Checkpoint(root_ / "copy"));
  EXPECT_FALSE(db->Checkpoint(root_ / "copy"));
}

// Entries 2n-1 and 2n belong together, and each pair is one batch.
TEST_F(DatabaseDiskTest, CheckpointsBesideTheApplierAreExact) {
  const auto db = Open(root_ / "db", {1 << 20, 1 << 20});
  std::atomic<bool> done{false};
  std::thread applier([&] {
    for (raft::Index i = 1; !done; i += 2) ApplyNumbers(*db, i, i + 1);
  });
  for (int i = 0; i < 5; ++i) {
    const std::string path = root_ / ("copy" + std::to_string(i));
    const raft::Position before = db->applied();
    const auto mark = db->Checkpoint(path);
    ASSERT_TRUE(mark) << mark.error().message;
    EXPECT_GE(mark->position.index, before.index);
    const auto copy = Open(path);
    EXPECT_EQ(copy->applied(), mark->position);
    const raft::Index last = mark->position.index;
    if (last > 0) {
      EXPECT_EQ(ValueOf(*copy, "k"), std::to_string(last - 1));
      EXPECT_EQ(ValueOf(*copy, "key " + std::to_string(last - 1)), std::to_string(last - 1));
      EXPECT_EQ(copy->View()->Scan("", "", last + 1, 1 << 30, true)->count, last / 2 + 1);
    }
  }
  done = true;
  applier.join();
}

TEST_F(DatabaseDiskTest, AScanOutlivesTheStateMachine) {
  auto db = Open(root_ / "db");
  ApplyNumbers(*db, 1, 10);
  const auto view = db->View();
  ApplyNumbers(*db, 11, 20);
  db.reset();
  EXPECT_EQ(view->at(), (raft::Position{10, 1}));
  const auto page = view->Scan("", "", 100, 1 << 20, false);
  ASSERT_TRUE(page);
  EXPECT_EQ(page->items.size(), 6);
  EXPECT_EQ(page->items.front().record.value, "9");
}

TEST_F(DatabaseDiskTest, AReadThatFindsNothingInMemoryIsNotTheEndOfAFile) {
  {
    const auto db = Open(root_ / "db");
    ApplyNumbers(*db, 1, 10);
    ASSERT_TRUE(db->Flush());
  }
  const auto db = Open(root_ / "db");
  reads_nothing_without_waiting = true;
  const auto in_memory = db->Get("k", StateMachine::Cost::kMemoryOnly);
  const std::string on_disk = ValueOf(*db, "k");
  reads_nothing_without_waiting = false;
  ASSERT_TRUE(in_memory) << in_memory.error().message;
  EXPECT_FALSE(*in_memory) << "to be asked again by who may wait";
  EXPECT_EQ(on_disk, "9");
}

TEST_F(DatabaseDiskTest, AReadThatMayNotWaitReportsWhereItMissed) {
  const std::string path = root_ / "table";
  std::ofstream(path) << std::string(100, 'x');
  std::unique_ptr<rocksdb::RandomAccessFile> file;
  ASSERT_TRUE(PageCacheEnv()->NewRandomAccessFile(path, &file, {}).ok());
  NoWaiting no_waiting;
  char byte = 0;
  rocksdb::Slice result;
  reads_nothing_without_waiting = true;
  EXPECT_TRUE(file->Read(42, 1, &result, &byte).IsBusy());
  reads_nothing_without_waiting = false;
  EXPECT_EQ(no_waiting.miss, (FileOffset{42, path}));
}

TEST_F(DatabaseDiskTest, DiskBytesGrowWithWhatIsThere) {
  const auto db = Open(root_ / "db");
  const std::uint64_t empty = db->disk_bytes();
  for (raft::Index i = 1; i <= 100; ++i) {
    // Not compressible, so that the file is as large as what is in it.
    std::string value(10'000, '\0');
    for (std::size_t at = 0; at < value.size(); ++at) {
      value[at] = static_cast<char>((at * 2654435761U + i * 40503U) >> 11);
    }
    ASSERT_TRUE(db->Apply(std::vector{PutEntry(i, std::to_string(i), value)}));
  }
  EXPECT_GT(db->disk_bytes(), empty + 1'000'000) << "in memory, to be flushed";
  ASSERT_TRUE(db->Flush());
  EXPECT_GT(db->disk_bytes(), empty + 100'000);
}

TEST_F(DatabaseDiskTest, AnAdoptedDatabaseHasItsNewConfiguration) {
  {
    const auto db = Open(root_ / "db");
    ASSERT_TRUE(db->Apply(std::vector{ConfigurationEntry(1, SomeConfiguration())}));
    ASSERT_TRUE(db->Flush());
  }
  const auto other = raft::Configuration::Bootstrap({{5, {}, "b:5"}});
  const Status wrong = AdoptDatabase(root_ / "db", {}, {{2, 1}, other});
  ASSERT_FALSE(wrong);
  EXPECT_EQ(wrong.error().code, ErrorCode::kCorrupt);
  ASSERT_TRUE(AdoptDatabase(root_ / "db", {}, {{1, 1}, other}));
  const auto db = Open(root_ / "db");
  EXPECT_EQ(db->configuration(), other);
  EXPECT_EQ(db->applied(), (raft::Position{1, 1}));
}

// A disk without room.

// The real files, until there is no room: then nothing can be appended.
class FullFiles final : public rocksdb::FileSystemWrapper {
 public:
  FullFiles() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char* Name() const override { return "FullFiles"; }

  void SetFull(bool full) { full_ = full; }
  // From now on a quota is what leaves no room: there seems to be some.
  void SetQuota() { error_ = EDQUOT; }
  // What is appended meanwhile waits.
  void SetStuck(bool stuck) {
    stuck_ = stuck;
    stuck_.notify_all();
  }
  // Only files with this in their names meet the lack of room.
  void OnlyFor(const std::string& part) { part_ = part; }

  rocksdb::IOStatus GetFreeSpace(const std::string& path, const rocksdb::IOOptions& options,
                                 std::uint64_t* free, rocksdb::IODebugContext* context) override {
    if (!full_ || error_ == EDQUOT) return target()->GetFreeSpace(path, options, free, context);
    *free = 0;
    return rocksdb::IOStatus::OK();
  }
  rocksdb::IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* result,
                                    rocksdb::IODebugContext* context) override {
    auto status = target()->NewWritableFile(name, options, result, context);
    if (status.ok()) {
      *result = std::make_unique<WritableFile>(
          std::move(*result), name.find(part_) != std::string::npos, full_, error_, stuck_);
    }
    return status;
  }

 private:
  class WritableFile final : public rocksdb::FSWritableFileOwnerWrapper {
   public:
    WritableFile(std::unique_ptr<rocksdb::FSWritableFile>&& file, bool concerned,
                 const std::atomic<bool>& full, const std::atomic<int>& error,
                 const std::atomic<bool>& stuck)
        : FSWritableFileOwnerWrapper(std::move(file)),
          concerned_(concerned),
          full_(full),
          error_(error),
          stuck_(stuck) {}

    using FSWritableFileOwnerWrapper::Append;
    rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* context) override {
      if (concerned_ && full_) return rocksdb::IOError("appending to", "a file", error_);
      if (concerned_) stuck_.wait(true);
      return FSWritableFileOwnerWrapper::Append(data, options, context);
    }

    rocksdb::IOStatus Allocate(std::uint64_t offset, std::uint64_t size,
                               const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* context) override {
      if (concerned_ && full_) return rocksdb::IOError("allocating", "a file", error_);
      return FSWritableFileOwnerWrapper::Allocate(offset, size, options, context);
    }

   private:
    const bool concerned_;
    const std::atomic<bool>& full_;
    const std::atomic<int>& error_;
    const std::atomic<bool>& stuck_;
  };

  std::atomic<bool> full_{false};
  std::atomic<int> error_{ENOSPC};
  std::atomic<bool> stuck_{false};
  std::string part_;
};

// The real files, until a sync of the database's list of tables fails.
class FailingLists final : public rocksdb::FileSystemWrapper {
 public:
  FailingLists() : FileSystemWrapper(WithTableDeletionGuard(rocksdb::FileSystem::Default())) {}
  const char* Name() const override { return "FailingLists"; }

  void FailAfter(int syncs) { left_ = syncs; }

  rocksdb::IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* result,
                                    rocksdb::IODebugContext* context) override {
    auto status = target()->NewWritableFile(name, options, result, context);
    if (status.ok() && name.find("MANIFEST") != std::string::npos) {
      *result = std::make_unique<List>(std::move(*result), left_);
    }
    return status;
  }

 private:
  class List final : public rocksdb::FSWritableFileOwnerWrapper {
   public:
    List(std::unique_ptr<rocksdb::FSWritableFile>&& file, std::atomic<int>& left)
        : FSWritableFileOwnerWrapper(std::move(file)), left_(left) {}
    rocksdb::IOStatus Sync(const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* context) override {
      if (left_-- <= 0) return rocksdb::IOError("syncing", "a list", EIO);
      return FSWritableFileOwnerWrapper::Sync(options, context);
    }
    rocksdb::IOStatus Fsync(const rocksdb::IOOptions& options,
                            rocksdb::IODebugContext* context) override {
      if (left_-- <= 0) return rocksdb::IOError("syncing", "a list", EIO);
      return FSWritableFileOwnerWrapper::Fsync(options, context);
    }

   private:
    std::atomic<int>& left_;
  };

  std::atomic<int> left_{1'000'000};
};

// Its last entry may be on the disk or not: what it names must be there.
TEST_F(DatabaseDiskTest, AListOfTablesThatCannotBeSyncedDoesNotEndTheDatabase) {
  for (int syncs = 0; syncs < 2; ++syncs) {
    const std::string path = root_ / ("db" + std::to_string(syncs));
    const auto files = std::make_shared<FailingLists>();
    const auto env = rocksdb::NewCompositeEnv(files);
    {
      const auto db = Open(path, {.env = env.get()});
      ApplyNumbers(*db, 1, 10);
      ASSERT_TRUE(db->Flush());
      ApplyNumbers(*db, 11, 20);
      files->FailAfter(syncs);
      EXPECT_FALSE(db->Flush());
    }
    const auto db = Open(path);
    ASSERT_NE(db, nullptr) << "after " << syncs;
    const raft::Index at = db->applied().index;
    EXPECT_TRUE(at == 10 || at == 20) << at;
    EXPECT_EQ(ValueOf(*db, "k"), std::to_string(at - 1));
  }
}

// Leaves a closed database with 100 keys, each of which was overwritten once.
void WriteGarbage(const std::string& path) {
  const auto db = Open(path);
  for (raft::Index i = 1; i <= 200; ++i) {
    const std::string value(1'000, i <= 100 ? 'a' : 'b');
    ASSERT_TRUE(db->Apply(std::vector{PutEntry(i, std::to_string(i % 100), value)}));
    ASSERT_TRUE(i % 100 != 0 || db->Flush());
  }
}

FamilyReclaimer::Step Reclaim(const Engine& engine) {
  FamilyReclaimer reclaimer(engine, std::make_shared<MemtableLayers>(raft::Position(), 0),
                            Family::kRecords);
  return reclaimer.Run({.per_overwritten = 4, .min_garbage = 1}, {});
}

TEST_F(DatabaseDiskTest, ReclaimingSurvivesAListOfTablesThatCannotBeSynced) {
  WriteGarbage(root_ / "db");
  {
    const auto files = std::make_shared<FailingLists>();
    const auto env = rocksdb::NewCompositeEnv(files);
    const auto engine = OpenEngine(root_ / "db", {.env = env.get()}).value();
    files->FailAfter(0);
    EXPECT_EQ(Reclaim(*engine), FamilyReclaimer::Step::kFailed);
  }
  const auto db = Open(root_ / "db");
  ASSERT_NE(db, nullptr);
  EXPECT_EQ(ValueOf(*db, "7"), std::string(1'000, 'b'));
}

TEST_F(DatabaseDiskTest, ReclaimingThatRunsOutOfSpaceLeavesNoFilesAndSucceedsLater) {
  WriteGarbage(root_ / "db");
  const auto files = std::make_shared<FullFiles>();
  const auto env = rocksdb::NewCompositeEnv(WithTableDeletionGuard(WithTranslatedErrors(files)));
  const auto engine = OpenEngine(root_ / "db", {.env = env.get()}).value();
  const auto tables = [&] {
    return std::ranges::count_if(NamesIn(root_ / "db"),
                                 [](const std::string& name) { return name.ends_with(".sst"); });
  };
  const auto before = tables();
  files->SetQuota();
  files->SetFull(true);
  EXPECT_EQ(Reclaim(*engine), FamilyReclaimer::Step::kFailed);
  EXPECT_EQ(tables(), before);
  files->SetFull(false);
  EXPECT_EQ(Reclaim(*engine), FamilyReclaimer::Step::kCompacted);
  EXPECT_EQ(tables(), before - 1);
  EXPECT_FALSE(engine->listener->failed());
}

class FullDiskTest : public DatabaseDiskTest {
 protected:
  void SetUp() override { OpenDatabase(); }
  void OpenDatabase() {
    db_.reset();
    db_ = Open(root_ / "db",
               {.memtable_bytes = 1 << 20, .cache_bytes = 1 << 20, .env = env_.get()});
  }
  // Until it is refused for want of room; the index of what was refused.
  raft::Index ApplyUntilFull(raft::Index next) {
    for (; next < 1'000; ++next) {
      const auto applied = db_->Apply(std::vector{Entry(next)});
      if (applied) continue;
      EXPECT_EQ(applied.error().code, ErrorCode::kNoSpace) << applied.error().message;
      break;
    }
    return next;
  }
  static raft::Entry Entry(raft::Index index) {
    return PutEntry(index, "key" + std::to_string(index), std::string(100'000, 'x'));
  }

  std::shared_ptr<FullFiles> files_ = std::make_shared<FullFiles>();
  std::unique_ptr<rocksdb::Env> env_ = rocksdb::NewCompositeEnv(files_);
  std::unique_ptr<StateMachine> db_;
};

TEST_F(FullDiskTest, WhatIsRefusedIsNotAppliedAndGoesThroughOnceThereIsRoom) {
  files_->SetFull(true);
  const raft::Index refused = ApplyUntilFull(1);
  ASSERT_LT(refused, 1'000) << "memory has its limits too";
  EXPECT_EQ(db_->applied().index, refused - 1);
  EXPECT_EQ(db_->flushed().index, 0);
  EXPECT_EQ(ValueOf(*db_, "key1"), std::string(100'000, 'x')) << "reads go on";
  EXPECT_EQ(ValueOf(*db_, "key" + std::to_string(refused)), "(none)");
  EXPECT_EQ(ApplyUntilFull(refused), refused) << "and again";
  files_->SetFull(false);
  const auto applied = db_->Apply(std::vector{Entry(refused)});
  ASSERT_TRUE(applied) << applied.error().message;
  ASSERT_TRUE(db_->Flush());
  EXPECT_EQ(db_->flushed().index, refused);
  OpenDatabase();
  EXPECT_EQ(db_->applied().index, refused);
  EXPECT_EQ(db_->View()->Scan("", "", 2'000, 1 << 30, true)->count, refused);
}

// What a batch did to the sessions in memory is taken back with it.
TEST_F(FullDiskTest, ARefusedBatchLeavesNoTraceInSessions) {
  const auto entry = [](raft::Index index, const wire::Command& command) {
    return raft::Entry{1, index, raft::EntryKind::kCommand,
                       Bytes::Copy(command.SerializeAsString())};
  };
  wire::Command open;
  open.mutable_open_session()->set_ttl_us(1'000'000);
  ASSERT_TRUE(db_->Apply(std::vector{entry(1, open)}));
  const auto write = [&](raft::Index index, const std::string& key) {
    wire::Command command;
    command.mutable_put()->set_key(key);
    command.mutable_put()->set_value(std::string(100'000, 'x'));
    command.mutable_session()->set_id(1);
    command.mutable_session()->set_seq(index - 1);
    command.mutable_session()->set_acked_below(index - 1);
    command.set_stamp_us(index);
    return entry(index, command);
  };
  files_->SetFull(true);
  raft::Index next = 2;
  while (next < 1'000 && db_->Apply(std::vector{write(next, std::to_string(next))})) ++next;
  ASSERT_LT(next, 1'000);
  // Refused once more, together with an opening.
  ASSERT_FALSE(db_->Apply(std::vector{write(next, "k"), entry(next + 1, open)}));
  EXPECT_EQ(db_->sessions().open, 1);
  EXPECT_EQ(db_->sessions().clock_us, next - 1);
  files_->SetFull(false);
  const auto applied = db_->Apply(std::vector{write(next, "k"), entry(next + 1, open)});
  ASSERT_TRUE(applied) << applied.error().message;
  EXPECT_FALSE(applied->front().repeated) << "it was not executed before";
  EXPECT_EQ(applied->front().outcome, Outcome::kDone);
  EXPECT_EQ(db_->sessions().open, 2);
  EXPECT_EQ(db_->sessions().clock_us, next);
}

TEST_F(FullDiskTest, ALateFlushSlowsApplyingDownBeforeItStopsIt) {
  const auto apply = [&] {
    const raft::Index index = db_->applied().index + 1;
    return db_->Apply(std::vector{PutEntry(index, std::to_string(index), std::string(5'000, 'x'))});
  };
  files_->SetStuck(true);
  while (db_->disk_bytes() < (2 << 20) + (128 << 10) && apply()) {
  }
  EXPECT_EQ(db_->flushed().index, 0);
  EXPECT_GT(db_->load().write_pressure, 0.25);
  EXPECT_LT(db_->load().write_pressure, 1);
  files_->SetStuck(false);
  ASSERT_TRUE(db_->Flush());
  EXPECT_EQ(db_->load().write_pressure, 0);
}

TEST_F(FullDiskTest, OneLargeCommandDuringAFlushDelaysNoSmallWrite) {
  const auto put = [&](std::size_t bytes) {
    const raft::Index index = db_->applied().index + 1;
    return db_->Apply(std::vector{PutEntry(index, std::to_string(index), std::string(bytes, 'x'))});
  };
  files_->SetStuck(true);
  while (!db_->flushing() && put(100'000)) {
  }
  EXPECT_TRUE(put(20 << 20));
  EXPECT_TRUE(put(10));
  EXPECT_EQ(db_->load().write_pressure, 0);
  EXPECT_EQ(db_->flushed().index, 0);
  files_->SetStuck(false);
  // Both layers are flushed without another write.
  // Real time: the limit only guards against a hang.
  for (int i = 0; i < 30'000 && db_->flushed() != db_->applied(); ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  EXPECT_EQ(db_->flushed().index, db_->applied().index);
}

TEST_F(FullDiskTest, AFlushFailsAndIsDoneAgain) {
  ASSERT_TRUE(db_->Apply(std::vector{Entry(1)}));
  files_->SetFull(true);
  for (int i = 0; i < 3; ++i) {
    const Status flushed = db_->Flush();
    ASSERT_FALSE(flushed);
    EXPECT_EQ(flushed.error().code, ErrorCode::kNoSpace) << flushed.error().message;
  }
  EXPECT_EQ(db_->flushed().index, 0);
  files_->SetFull(false);
  const Status flushed = db_->Flush();
  ASSERT_TRUE(flushed) << flushed.error().message;
  EXPECT_EQ(db_->flushed().index, 1);
}

TEST_F(FullDiskTest, AQuotaThatIsUsedUpIsAFullDisk) {
  db_.reset();
  env_ = rocksdb::NewCompositeEnv(WithTranslatedErrors(files_));
  OpenDatabase();
  files_->SetQuota();
  files_->SetFull(true);
  const raft::Index refused = ApplyUntilFull(1);
  ASSERT_LT(refused, 1'000);
  const Status flushed = db_->Flush();
  ASSERT_FALSE(flushed);
  EXPECT_EQ(flushed.error().code, ErrorCode::kNoSpace) << flushed.error().message;
  EXPECT_EQ(ValueOf(*db_, "key1"), std::string(100'000, 'x')) << "reads go on";
  files_->SetFull(false);
  const auto applied = db_->Apply(std::vector{Entry(refused)});
  ASSERT_TRUE(applied) << applied.error().message;
  ASSERT_TRUE(db_->Flush());
  EXPECT_EQ(db_->flushed().index, refused);
}

TEST_F(FullDiskTest, RoomForTablesButNotForTheirList) {
  files_->OnlyFor("MANIFEST");
  ASSERT_TRUE(db_->Apply(std::vector{Entry(1)}));
  files_->SetFull(true);
  const Status flushed = db_->Flush();
  ASSERT_FALSE(flushed);
  EXPECT_EQ(flushed.error().code, ErrorCode::kNoSpace) << flushed.error().message;
  files_->SetFull(false);
  const Status again = db_->Flush();
  ASSERT_TRUE(again) << again.error().message;
  OpenDatabase();
  EXPECT_EQ(db_->applied().index, 1);
}

TEST_F(FullDiskTest, ACheckpointFailsAndTheStateMachineGoesOn) {
  ASSERT_TRUE(db_->Apply(std::vector{Entry(1)}));
  files_->SetFull(true);
  const auto mark = db_->Checkpoint(root_ / "copy");
  ASSERT_FALSE(mark);
  EXPECT_EQ(mark.error().code, ErrorCode::kNoSpace) << mark.error().message;
  files_->SetFull(false);
  ASSERT_TRUE(db_->Apply(std::vector{Entry(2)}));
  fs::remove_all(root_ / "copy");
  const auto again = db_->Checkpoint(root_ / "copy");
  ASSERT_TRUE(again) << again.error().message;
  EXPECT_EQ(again->position.index, 2);
}

// Bytes that change.

class BitRotTest : public DatabaseDiskTest {
 protected:
  void SetUp() override {
    db_ = Open(root_ / "db", {.cache_bytes = 0});  // or reads would not look at the file
    std::vector<raft::Entry> entries;
    for (raft::Index i = 1; i <= 200; ++i) {
      entries.push_back(PutEntry(i, "key" + std::to_string(1000 + i), std::string(500, 'v')));
    }
    ASSERT_TRUE(db_->Apply(entries));
    ASSERT_TRUE(db_->Flush());
    for (const std::string& name : NamesIn(root_ / "db")) {
      const std::string path = root_ / ("db/" + name);
      if (name.ends_with(".sst") && (table_.empty() || fs::file_size(path) > fs::file_size(table_)))
        table_ = path;
    }
  }
  // In the first block of the keys; the database, open or not, has not read it yet.
  void FlipAByte() const {
    std::fstream file(table_, std::ios::in | std::ios::out | std::ios::binary);
    file.seekg(100);
    const char byte = static_cast<char>(file.get() ^ 1);
    file.seekp(100);
    file.put(byte);
    ASSERT_TRUE(file.flush());
  }

  std::unique_ptr<StateMachine> db_;
  std::string table_;  // the file that holds the keys
};

TEST_F(BitRotTest, IsReportedByReadsAndScansAndNamesTheFile) {
  FlipAByte();
  const auto got = db_->Get("key1001", StateMachine::Cost::kMayReadDisk);
  ASSERT_FALSE(got);
  EXPECT_EQ(got.error().code, ErrorCode::kCorrupt);
  EXPECT_NE(got.error().message.find(table_), std::string::npos) << got.error().message;
  const auto page = db_->View()->Scan("", "", 1'000, 1 << 20, false);
  ASSERT_FALSE(page);
  EXPECT_EQ(page.error().code, ErrorCode::kCorrupt);
}

TEST_F(BitRotTest, DoesNotTravelInACheckpoint) {
  FlipAByte();
  const auto mark = db_->Checkpoint(root_ / "copy");
  ASSERT_FALSE(mark);
  EXPECT_EQ(mark.error().code, ErrorCode::kCorrupt) << mark.error().message;
}

TEST_F(BitRotTest, IsRememberedAcrossRestartsWhileItLasts) {
  FlipAByte();
  db_->NoteReadError(Fail(ErrorCode::kCorrupt, "found").error());
  for (const bool corrupt : {true, false}) {
    db_.reset();
    if (!corrupt) FlipAByte();
    db_ = Open(root_ / "db", {.reclaim_delay = std::chrono::hours(1)});
    EXPECT_EQ(!db_->corruption().empty(), corrupt);
  }
}

// The flushes exceed the number of level-0 files at which they normally wait for a compaction.
TEST_F(BitRotTest, InACompactionIsReportedAndDoesNotStopFlushes) {
  db_.reset();
  FlipAByte();
  db_ = Open(root_ / "db", {.reclaim_delay = std::chrono::hours(1)});
  for (raft::Index i = 201; i <= 240; ++i) {
    ASSERT_TRUE(db_->Apply(std::vector{PutEntry(i, "key1150", "new")}));
    ASSERT_TRUE(db_->Flush());
  }
  EXPECT_NE(db_->corruption().find(table_), std::string::npos) << db_->corruption();
}

TEST_F(BitRotTest, AShortenedFileIsReported) {
  db_.reset();
  fs::resize_file(table_, fs::file_size(table_) - 20);
  const auto db = OpenDatabase(root_ / "db", {});
  ASSERT_FALSE(db);
  EXPECT_EQ(db.error().code, ErrorCode::kCorrupt) << db.error().message;
}

}  // namespace
}  // namespace quorate::storage
