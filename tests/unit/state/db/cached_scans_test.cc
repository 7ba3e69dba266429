// Scans take separate values from the record cache, but only those of their own view.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <thread>

#include "base/situation.h"
#include "storage/state/db/database_view.h"
#include "storage/state/db/salvage/salvage.h"
#include "storage/state/history/read_history.h"
#include "storage/state/state_digest.h"
#include "tests/unit/state/storage_command_test.h"

namespace quorate::storage::cached_scans_test {
namespace {

using Contents = std::map<std::string, std::string>;

thread_local int disk_values = 0;

// The result is incompressible.
std::string RandomValue(unsigned seed, std::size_t bytes = 10'000) {
  std::string value(bytes, '\0');
  std::ranges::generate(value, std::minstd_rand(seed));
  return value;
}

// Both scans reset `disk_values`.
Contents Scan(const StateView& view) {
  disk_values = 0;
  Contents found;
  const auto add = [&](std::string_view key, const RecordHead&, std::string_view value) {
    return found.emplace(key, value).second;
  };
  EXPECT_TRUE(view.ForEach("", "", add));
  return found;
}

Contents ScanAsOf(const StateView& view, raft::Index index) {
  disk_values = 0;
  Contents found;
  const auto add = [&](const PastKey& past) {
    return !past.head || found.emplace(past.key, past.value).second;
  };
  EXPECT_TRUE(ForEachAsOf(view, "", "", index, add));
  return found;
}

class CachedScans : public CommandTest {
 protected:
  void SetUp() override {
    count_situation = [](const char* name) {
      if (std::string_view(name) == "separate-value-read") ++disk_values;
    };
    constexpr std::chrono::hours kNever{1};
    db_ = OpenDatabase(root_ / "db", {.sweep_interval = kNever, .reclaim_delay = kNever}).value();
    SetFeatureVersion(raft::kFeatureVersion);
  }
  void TearDown() override {
    db_.reset();
    count_situation = nullptr;
  }

  // Returns the index of the last put.
  raft::Index PutAndFlush(const Contents& contents) {
    for (const auto& [key, value] : contents) Apply(PutCommand(key, value));
    EXPECT_TRUE(db_->Flush());
    return db_->applied().index;
  }
  void CorruptLargestTable() const {
    std::map<std::uintmax_t, std::filesystem::path> tables;
    for (const auto& file : std::filesystem::directory_iterator(root_ / "db")) {
      if (file.path().extension() == ".sst") tables[file.file_size()] = file.path();
    }
    const auto& [bytes, path] = *tables.rbegin();
    ASSERT_TRUE(std::fstream(path).seekp(static_cast<std::streamoff>(bytes / 2)) << "corruption");
  }
  // Real time: another thread computes the digest, and the wait for it has no limit.
  StateDigest Verify() {
    wire::Command verify;
    verify.mutable_verify();
    Apply(verify);
    while (db_->digests()->all.back()->progress == StateDigest::Progress::kRunning) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    return *db_->digests()->all.back();
  }

  const Contents three_{{"a", RandomValue(1)}, {"b", RandomValue(2)}, {"c", RandomValue(3)}};
};

TEST_F(CachedScans, OnlyAValueAbove32KiBIsReadFromTheDisk) {
  Contents contents{{"a", RandomValue(1, 2 << 10)}, {"b", RandomValue(2, 32 << 10)}};
  PutAndFlush(contents);
  EXPECT_TRUE(Scan(*db_->View()) == contents);
  EXPECT_EQ(disk_values, 0);
  contents["c"] = RandomValue(3, 33 << 10);
  PutAndFlush(contents);
  EXPECT_TRUE(Scan(*db_->View()) == contents);
  EXPECT_EQ(disk_values, 1);
}

TEST_F(CachedScans, AViewIgnoresLaterWritesAndOutlivesTheDatabase) {
  PutAndFlush(three_);
  const std::unique_ptr<StateView> view = db_->View();
  Apply(DeleteCommand("a"));
  PutAndFlush({{"b", RandomValue(4)}});
  db_.reset();
  EXPECT_TRUE(Scan(*view) == three_);
  EXPECT_EQ(disk_values, 2);
}

TEST_F(CachedScans, AScanOfThePastReadsOnlyTheReplacedValuesFromTheDisk) {
  wire::Command enable;
  enable.mutable_change_history()->set_enable("");
  Apply(enable);
  const raft::Index past = PutAndFlush(three_);
  PutAndFlush({{"b", RandomValue(4)}});
  EXPECT_TRUE(ScanAsOf(*db_->View(), past) == three_);
  EXPECT_EQ(disk_values, 1);
}

TEST_F(CachedScans, ACachedRecordMustHaveTheSameHeadAndSize) {
  const raft::Index index = PutAndFlush({{"k", RandomValue(1)}});
  const RecordHead head = db_->View()->Get("k").value().value();
  db_.reset();
  const auto cache = std::make_shared<RecordCache>(1 << 20);
  const DatabaseView view(OpenEngine(root_ / "db", {}).value(),
                          std::make_shared<MemtableLayers>(raft::Position(), 1 << 30),
                          MemtableLayers::Lifetime::kScan, cache);
  const auto is_used = [&](raft::Index mod_index, const std::string& value) {
    RecordHead cached = head;
    cached.mod_index = mod_index;
    cache->Put("k", EncodeRecord(cached, value));
    return Scan(view).at("k") != RandomValue(1);
  };
  EXPECT_TRUE(is_used(index, RandomValue(2)));
  EXPECT_FALSE(is_used(index - 1, RandomValue(2)));
  EXPECT_FALSE(is_used(index + 1, RandomValue(2)));
  EXPECT_FALSE(is_used(index, RandomValue(2, 9'999)));
}

TEST_F(CachedScans, ChecksAndCopiesFindCorruptionThatTheCacheHides) {
  PutAndFlush(three_);
  CorruptLargestTable();
  EXPECT_TRUE(Scan(*db_->View()) == three_);
  EXPECT_EQ(db_->corruption(), "");
  EXPECT_NE(Verify().error, "");
  EXPECT_TRUE(db_->ConfirmCorruption());
  EXPECT_FALSE(db_->BulkView()->ForEach("", "", [](const auto&...) { return true; }));
  EXPECT_EQ(SalvagePage(*db_->View(), "", "").value().lost.size(), 1U);
  EXPECT_FALSE(db_->Checkpoint(root_ / "copy"));
}

}  // namespace
}  // namespace quorate::storage::cached_scans_test
