// Backups: every byte is checked, and a directory is made from one whole or not at all.
#include <gtest/gtest.h>

#include <climits>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <sstream>
#include <string>

#include "src/node/recovery/recover.h"
#include "src/node/recovery/restore.h"
#include "src/node/snapshot/snapshot.h"
#include "storage/files/backup.h"
#include "storage/files/backup_rows.h"
#include "storage/files/posix_file_system.h"
#include "tests/support/crashing_file_system.h"
#include "tests/support/storage_test_util.h"

namespace quorate::storage::storage_backup_test {
namespace {

namespace fs = std::filesystem;

constexpr DataDir::Expected kNodeTwo{0xdef, 2};
constexpr raft::Uuid kUuid{5, 6};
constexpr LogOptions kLogOptions{64 << 10};
const DatabaseOptions kDatabase{1 << 20, 1 << 20};
constexpr std::uint64_t kBackupId = 0xbac;

const raft::Configuration kOld = raft::Configuration::Bootstrap({{1, {}, "old:1"}});
const raft::Configuration kNew =
    raft::Configuration::Bootstrap({{1, {}, "new:1"}, {2, {}, "new:2"}});

// Bytes as a file.
class StringFile final : public File {
 public:
  explicit StringFile(std::string bytes) : bytes_(std::move(bytes)) {}
  Result<std::string> Read(std::uint64_t offset, std::size_t size) const override {
    return offset < bytes_.size() ? bytes_.substr(offset, size) : std::string();
  }
  Status Write(std::uint64_t /*offset*/, std::string_view /*data*/) override {
    return Fail(ErrorCode::kInvalid, "only to be read");
  }
  Status Sync() override { return {}; }
  Result<std::uint64_t> Size() const override { return bytes_.size(); }

 private:
  std::string bytes_;
};

Status OpenAndVerify(const std::string& bytes) {
  const StringFile file(bytes);
  const auto contents = OpenBackup(file);
  if (!contents) return Forward(contents);
  return VerifyBackup(file, *contents);
}

// The parameter is true for a backup of rows, and false for one of files.
class BackupTest : public testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    auto state = OpenDatabase(root_ / "source", kDatabase);
    ASSERT_TRUE(state);
    ASSERT_TRUE((*state)->Apply(std::vector{ConfigurationEntry(1, kOld)}));
    ApplyNumbers(**state, 2, 101);
    SnapshotStore store(files_, root_ / "snapshots", 0xabc);
    const auto taken = store.Take(**state, {}, kBackupId);
    ASSERT_TRUE(taken) << taken.error().message;
    manifest_ = GetParam() ? RowsManifest(*taken) : *taken;
    bytes_ = BackupHeader(manifest_);
    for (std::size_t i = 0; i < manifest_.files.size(); ++i) {
      const auto part = GetParam() ? store.ReadRows(kBackupId, 0, 1 << 20)
                                   : store.Read(kBackupId, i, 0, manifest_.files[i].bytes);
      ASSERT_TRUE(part) << part.error().message;
      manifest_.files[i].bytes = part->size();
      bytes_ += *part;
    }
    WriteBackup(bytes_);
  }
  void WriteBackup(const std::string& bytes) const {
    std::ofstream(root_ / "backup", std::ios::binary | std::ios::trunc) << bytes;
  }
  Result<std::unique_ptr<DataDir>> Restore() {
    return RestoreBackup(files_, root_ / "backup", root_ / "node", kNodeTwo, kUuid, kLogOptions,
                         kNew, kDatabase);
  }
  // That `directory` is a node with the backup's state, and nothing of its old life.
  void ExpectRestored(DataDir& directory) {
    EXPECT_EQ(directory.identity().origin, kBackupId);
    EXPECT_EQ(directory.identity().uuid, kUuid);
    const auto node = RecoverNode(files_, directory, kLogOptions, [](const std::string& path) {
      return OpenDatabase(path, kDatabase);
    });
    ASSERT_TRUE(node) << node.error().message;
    EXPECT_EQ(node->state->applied(), (raft::Position{101, 1}));
    EXPECT_EQ(node->state->configuration(), kNew);
    EXPECT_EQ(ValueOf(*node->state, "k"), "100");
    EXPECT_EQ(ValueOf(*node->state, "key 2"), "2");
    const LogRecovery& log = node->log.recovery;
    EXPECT_EQ(log.contents.start, (raft::Position{101, 1}));
    EXPECT_EQ(log.contents.last, 101);
    EXPECT_EQ(log.base_configuration, kNew);
    EXPECT_GT(log.hard_state.term, 1U);
    EXPECT_EQ(log.hard_state.vote, raft::kNoNode);
    EXPECT_FALSE(node->finished_install);
  }

  TemporaryDirectory root_{"backup"};
  CrashingFileSystem files_;
  Manifest manifest_;
  std::string bytes_;
};

TEST_P(BackupTest, IsReadBack) {
  const StringFile file(bytes_);
  const auto contents = OpenBackup(file);
  ASSERT_TRUE(contents) << contents.error().message;
  EXPECT_EQ(contents->manifest, manifest_);
  EXPECT_EQ(contents->files_begin, BackupHeader(manifest_).size());
  EXPECT_TRUE(VerifyBackup(file, *contents));
}

TEST_P(BackupTest, EveryTruncationIsRefused) {
  const std::size_t header = BackupHeader(manifest_).size();
  for (std::size_t size = 0; size < bytes_.size(); size += size < header + 50 ? 1 : 97) {
    ASSERT_FALSE(OpenAndVerify(bytes_.substr(0, size))) << size;
  }
  const Status longer = OpenAndVerify(bytes_ + "x");
  ASSERT_FALSE(longer);
  EXPECT_EQ(longer.error().code, ErrorCode::kCorrupt);
}

TEST_P(BackupTest, EveryFlippedBitIsRefused) {
  const std::size_t header = BackupHeader(manifest_).size();
  for (std::size_t at = 0; at < bytes_.size(); at += at < header + 50 ? 1 : 97) {
    for (int bit = 0; bit < (at < header ? 8 : 1); ++bit) {
      std::string damaged = bytes_;
      damaged[at] = static_cast<char>(damaged[at] ^ (1 << bit));
      ASSERT_FALSE(OpenAndVerify(damaged)) << "bit " << bit << " of byte " << at;
    }
  }
}

TEST_P(BackupTest, WhatIsNoBackupAndWhatIsNewerAreNamed) {
  const Status other = OpenAndVerify("something else, and quite long enough to hold a header");
  ASSERT_FALSE(other);
  EXPECT_EQ(other.error().code, ErrorCode::kMismatch);
  EXPECT_NE(other.error().message.find("not a Quorate backup"), std::string::npos);
  // A known format is rejected too, if the manifest is not of that format.
  for (const char format : {'2', GetParam() ? '1' : '3', '9'}) {
    std::string newer = bytes_;
    newer[newer.find('\n') - 1] = format;
    const Status refused = OpenAndVerify(newer);
    ASSERT_FALSE(refused) << format;
    EXPECT_EQ(refused.error().code, ErrorCode::kMismatch);
    EXPECT_NE(refused.error().message.find("newer"), std::string::npos);
  }
}

TEST(RestoreTest, AHoldCannotLowerTheFeatureVersion) {
  raft::Configuration previous = kOld;
  previous.feature_version = 23;
  EXPECT_TRUE(ValidateFeatureHold(0, previous));
  EXPECT_TRUE(ValidateFeatureHold(23, previous));
  const Status lower = ValidateFeatureHold(22, previous);
  ASSERT_FALSE(lower);
  EXPECT_EQ(lower.error().code, ErrorCode::kInvalid);
}

TEST_P(BackupTest, RestoresANodeUnderANewConfiguration) {
  {
    const auto restored = Restore();
    ASSERT_TRUE(restored) << restored.error().message;
    ExpectRestored(**restored);
  }
  const auto opened = DataDir::Open(files_, root_ / "node", kNodeTwo);
  ASSERT_TRUE(opened) << opened.error().message;
  ExpectRestored(**opened);
}

// What is in `directory`, by path.
std::map<std::string, std::string> TreeOf(const std::string& directory) {
  std::map<std::string, std::string> tree;
  for (const auto& item : fs::recursive_directory_iterator(directory)) {
    if (!item.is_regular_file()) continue;
    std::ostringstream bytes;
    bytes << std::ifstream(item.path(), std::ios::binary).rdbuf();
    tree[item.path()] = bytes.str();
  }
  return tree;
}

TEST_P(BackupTest, ADirectoryInUseIsLeftAlone) {
  {
    const auto live = Restore();
    ASSERT_TRUE(live);
    const auto before = TreeOf(root_ / "node");
    const auto refused = Restore();
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, ErrorCode::kExists) << refused.error().message;
    EXPECT_EQ(TreeOf(root_ / "node"), before);
  }
  const auto before = TreeOf(root_ / "node");
  EXPECT_EQ(Restore().error().code, ErrorCode::kExists);
  EXPECT_EQ(TreeOf(root_ / "node"), before);
}

TEST_P(BackupTest, ADamagedBackupMakesNothing) {
  std::string damaged = bytes_;
  damaged.back() ^= 1;
  WriteBackup(damaged);
  const auto refused = Restore();
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, ErrorCode::kCorrupt);
  EXPECT_FALSE(fs::exists(root_ / "node"));
}

TEST_P(BackupTest, ARestoreMayDieAtAnyChangeAndBeDoneAgain) {
  const auto expect_whole = [this](const DataDir& directory) {
    const auto mark = ReadDatabaseMark(directory.database_path(), kDatabase);
    ASSERT_TRUE(mark) << mark.error().message;
    EXPECT_EQ(*mark, (raft::SnapshotMark{{101, 1}, kNew}));
    const auto log = Log::Open(files_, directory.log_path(), kLogOptions);
    ASSERT_TRUE(log) << log.error().message;
    EXPECT_EQ(log->recovery.contents.start, (raft::Position{101, 1}));
  };
  int changes = 0;
  for (bool finished = false; !finished; ++changes) {
    fs::remove_all(root_ / "node");
    files_.FailAfter(changes);
    finished = Restore().has_value();
    files_.FailAfter(INT_MAX);
    if (const auto opened = DataDir::Open(files_, root_ / "node", kNodeTwo)) {
      expect_whole(**opened);
      continue;
    }
    ASSERT_FALSE(finished) << "a restore that was reported is forgotten";
    const auto again = Restore();
    ASSERT_TRUE(again) << changes << ": " << again.error().message;
    expect_whole(**again);
  }
  EXPECT_GT(changes, GetParam() ? 10 : 20);  // RocksDB writes the tables of rows itself
}

INSTANTIATE_TEST_SUITE_P(FilesAndRows, BackupTest, testing::Bool());

}  // namespace
}  // namespace quorate::storage::storage_backup_test
