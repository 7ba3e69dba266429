// The disk space of deleted and overwritten keys is freed, at a cost proportional to it.
#include <gtest/gtest.h>
#include <rocksdb/snapshot.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/version.h>

#include <chrono>
#include <filesystem>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <thread>

#include "storage/state/db/database.h"
#include "storage/state/db/space/reclaimer.h"
#include "storage/state/db/sst_ingester.h"
#include "tests/support/storage_test_util.h"

namespace quorate::storage::storage_reclaim_test {
namespace {

using Step = FamilyReclaimer::Step;

constexpr ReclaimPolicy kPolicy{.per_deleted = 12, .per_overwritten = 4, .min_garbage = 16 << 10};

std::string Key(const std::string& prefix, int number) {
  return prefix + std::to_string(1'000'000 + number);
}

// Returns incompressible bytes.
std::string Noise(std::size_t bytes) {
  static std::minstd_rand random;
  std::string value(bytes, '\0');
  for (char& byte : value) byte = static_cast<char>(random() >> 8);
  return value;
}

// Runs the reclaimer step by step, without its thread.
class ReclaimTest : public testing::TestWithParam<Family> {
 protected:
  void Write(const std::string& key, std::optional<std::string_view> value) {
    const StoredChange change{GetParam(), !value, key, std::string(value.value_or(""))};
    layers_->Write({&change, 1}, {layers_->applied().index + 1, 1});
  }
  void Put(const std::string& prefix, int begin, int end, std::size_t bytes) {
    for (int i = begin; i < end; ++i) Write(Key(prefix, i), Noise(bytes));
  }
  void Delete(const std::string& prefix, int begin, int end) {
    for (int i = begin; i < end; ++i) Write(Key(prefix, i), std::nullopt);
  }
  void Flush() {
    ASSERT_TRUE(layers_->Freeze());
    ASSERT_TRUE(SstIngester(*engine_).IngestLayer(*layers_->frozen(), [] {}));
    layers_->DropFrozen();
  }
  // A new reclaimer has no postponed lookups, and shows that a restart loses nothing.
  Step RunOnce() { return FamilyReclaimer(*engine_, layers_, GetParam()).Run(kPolicy, {}); }
  void Reclaim() {
    for (int i = 0; i < 20; ++i) {
      const Step step = RunOnce();
      if (step == Step::kIdle) return;
      ASSERT_EQ(step, Step::kCompacted);
    }
    FAIL() << "reclaiming does not end";
  }
  // The size of the files in the directory, whether or not RocksDB lists them.
  std::uint64_t DiskBytes() const {
    std::uint64_t bytes = 0;
    for (const auto& file : std::filesystem::directory_iterator(root_ / "db")) {
      if (file.path().extension() == ".sst") bytes += file.file_size();
    }
    return bytes;
  }
  std::set<std::string> Names() const {
    std::set<std::string> names;
    for (const TableInfo& table : ListTables(*engine_, GetParam())) names.insert(table.name);
    return names;
  }
  std::map<std::string, std::string> Contents() const {
    std::map<std::string, std::string> contents;
    const std::unique_ptr<rocksdb::Iterator> entry(
        engine_->db->NewIterator({}, &engine_->Of(GetParam())));
    for (entry->Seek("b"); entry->Valid(); entry->Next()) {
      contents[entry->key().ToString()] = entry->value().ToString();
    }
    return contents;
  }
  static std::unique_ptr<Engine> Open(const std::string& path) {
    std::unique_ptr<Engine> engine = OpenEngine(path, {}).value();
    for (const Family family : {Family::kRecords, Family::kRows}) {
      EXPECT_TRUE(
          engine->db->SetOptions(&engine->Of(family), {{"disable_auto_compactions", "true"}}).ok());
    }
    return engine;
  }

  TemporaryDirectory root_{"reclaim"};
  std::unique_ptr<Engine> engine_ = Open(root_ / "db");
  std::shared_ptr<MemtableLayers> layers_ =
      std::make_shared<MemtableLayers>(raft::Position(), 1 << 30);
};

INSTANTIATE_TEST_SUITE_P(Families, ReclaimTest, testing::Values(Family::kRecords, Family::kRows));

TEST_P(ReclaimTest, TombstonesOfADrainedQueueAreRemoved) {
  for (int i = 0; i < 3; ++i) {
    Delete("queue/", i * 10'000, (i + 1) * 10'000);
    Flush();
  }
  ASSERT_GT(DiskBytes(), 80'000);
  Reclaim();
  EXPECT_LT(DiskBytes(), 20'000);
}

TEST_P(ReclaimTest, GradualDeletesAddUp) {
  Put("k", 0, 2'000, 1'000);
  Flush();
  for (int i = 0; i < 2'000; i += 100) {
    Delete("k", i, i + 100);
    Flush();
    Reclaim();
  }
  EXPECT_LT(DiskBytes(), 100'000);
}

TEST_P(ReclaimTest, AFewLargeValuesAreFoundAmongManySmallOnes) {
  Put("k", 0, 10'000, 10);
  for (int i = 0; i < 10'000; i += 1'000) Put("k", i, i + 1, 300'000);
  Flush();
  for (int i = 0; i < 10'000; i += 1'000) Put("k", i, i + 1, 10);
  EXPECT_EQ(RunOnce(), Step::kNeedsFlush);
  Flush();
  Reclaim();
  EXPECT_LT(DiskBytes(), 500'000);
  EXPECT_EQ(Contents().size(), 10'000);
}

TEST_P(ReclaimTest, LittleGarbageCausesNoRewrite) {
  Put("k", 0, 20'000, 100);
  Flush();
  Put("k", 0, 20'000, 100);
  EXPECT_EQ(RunOnce(), Step::kIdle) << "a flush of values of the same size frees nothing";
  Flush();
  Reclaim();
  Delete("k", 500, 650);
  Flush();
  EXPECT_EQ(RunOnce(), Step::kIdle);
}

TEST_P(ReclaimTest, OnlyTheRangeWithTheGarbageIsRewritten) {
  if (ROCKSDB_MAJOR >= 8) GTEST_SKIP() << "tables are split only in large databases";
  if (GetParam() == Family::kRows) GTEST_SKIP() << "all tables overlap at the applied position";
  Put("b", 0, 5'000, 1'000);
  Flush();
  Put("z", 0, 5'000, 1'000);
  Flush();
  std::set<std::string> untouched;
  for (const TableInfo& table : ListTables(*engine_, GetParam())) {
    if (table.first >= "b") untouched.insert(table.name);
  }
  Put("m", 0, 500, 1'000);
  Flush();
  const std::uint64_t before = DiskBytes();
  Put("b", 7, 8, 10);  // so the new table spans the whole database
  Delete("m", 0, 500);
  Put("z", 7, 8, 10);
  Flush();
  Reclaim();
  EXPECT_LT(DiskBytes(), before - 450'000);
  ASSERT_EQ(untouched.size(), 2);
  EXPECT_TRUE(std::ranges::includes(Names(), untouched));
}

TEST_P(ReclaimTest, ASnapshotPostponesItWithoutRewrites) {
  Put("k", 0, 1'000, 1'000);
  Flush();
  std::optional<rocksdb::ManagedSnapshot> scan(std::in_place, engine_->db.get());
  Delete("k", 0, 1'000);
  Flush();
  const std::set<std::string> before = Names();
  FamilyReclaimer reclaimer(*engine_, layers_, GetParam());
  for (int i = 0; i < 3; ++i) EXPECT_EQ(reclaimer.Run(kPolicy, {}), Step::kBlocked);
  EXPECT_EQ(Names(), before);
  const rocksdb::ManagedSnapshot later_scan(engine_->db.get());
  scan.reset();
  EXPECT_EQ(reclaimer.Run(kPolicy, {}), Step::kCompacted);
  EXPECT_LT(DiskBytes(), 20'000);
}

TEST_P(ReclaimTest, TablesOfOlderReleasesHaveNoSamplesAndAreReclaimedToo) {
  rocksdb::SstFileWriter writer({}, {});
  ASSERT_TRUE(writer.Open(root_ / "old").ok());
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(writer.Put(Key("k", i), Noise(10'000)).ok());
  ASSERT_TRUE(writer.Finish().ok());
  ASSERT_TRUE(engine_->db->IngestExternalFile(&engine_->Of(GetParam()), {root_ / "old"}, {}).ok());
  EXPECT_EQ(RunOnce(), Step::kIdle);
  Delete("k", 0, 99);
  Flush();
  Reclaim();
  EXPECT_LT(DiskBytes(), 30'000);
  EXPECT_EQ(Contents().size(), 1);
}

TEST_P(ReclaimTest, ContentsStayEqualToAModel) {
  std::minstd_rand random(28);
  std::map<std::string, std::string> model;
  for (int round = 0; round < 40; ++round) {
    for (int part = 0; part < 3; ++part) {
      const auto begin = static_cast<int>(random() % 4'000);
      const int end = begin + static_cast<int>(random() % (part == 0 ? 600 : 3));
      const bool deletes = random() % 2 == 0;
      for (int i = begin; i < end; ++i) {
        const std::string key = Key("k", i);
        Write(key,
              deletes ? std::nullopt : std::optional<std::string_view>(model[key] = Noise(200)));
        if (deletes) model.erase(key);
      }
    }
    Flush();
    if (round % 3 != 0) Reclaim();
    ASSERT_TRUE(Contents() == model) << "round " << round;
  }
}

TEST(ReclaimPlanTest, ACompactionThatMightFillTheDiskIsNotStarted) {
  TableInfo table;
  table.level = kLastLevel;
  table.first = "a";
  table.last = "b";
  table.bytes = 2'000'000;
  table.samples = {{.key = "a", .weight = 1'000'000},
                   {.key = "b", .weight = 1'000'000, .state = Sample::State::kDeleted}};
  ReclaimPolicy policy = kPolicy;
  policy.free_bytes = 1'500'000;
  EXPECT_FALSE(PlanReclaim({table}, policy));
  table.samples.front().state = Sample::State::kDeleted;
  policy.free_bytes = 10'000;
  EXPECT_TRUE(PlanReclaim({table}, policy)) << "it writes nothing";
}

TEST(SamplerTest, SamplesAreFewAndAddUpToTheTable) {
  for (const std::size_t key_bytes : {10UL, 4'096UL}) {
    Sampler sampler;
    for (int i = 0; i < 5'000; ++i) sampler.Add(std::string(key_bytes, 'k'), "value");
    const std::string encoded = EncodeSamples(sampler.samples());
    EXPECT_LT(encoded.size(), 72 << 10);
    EXPECT_FALSE(DecodeSamples(encoded.substr(0, encoded.size() - 1)));
    const std::vector<Sample> decoded = DecodeSamples(encoded).value_or(std::vector<Sample>());
    EXPECT_LE(decoded.size(), 64);
    std::uint64_t weight = 0;
    for (const Sample& sample : decoded) weight += sample.weight;
    EXPECT_EQ(weight, 5'000 * EntryWeight(key_bytes + 5));
  }
}

TEST(SamplerTest, ThinningKeepsTheTotalWeight) {
  const std::vector<Sample> thinned = Sampler::Thin(std::vector<Sample>(63, {"key", 10}), 16);
  EXPECT_EQ(thinned.size(), 16);
  std::uint64_t weight = 0;
  for (const Sample& sample : thinned) weight += sample.weight;
  EXPECT_EQ(weight, 630);
}

// Uses the database's own threads, with no write or flush after the deletes.
TEST(ReclaimerTest, AnIdleDatabaseShrinks) {
  const TemporaryDirectory root("reclaimer");
  for (const bool flushed : {true, false}) {
    const auto db = OpenDatabase(root / (flushed ? "flushed" : "in-memory"), {}).value();
    raft::Index index = 0;
    for (int i = 0; i < 40; ++i) {
      ASSERT_TRUE(db->Apply(std::vector{PutEntry(++index, Key("k", i), Noise(100'000))}));
    }
    ASSERT_TRUE(!flushed || db->Flush());
    wire::Command command;
    command.mutable_delete_range()->set_max_keys(100);
    const Bytes bytes = Bytes::Copy(command.SerializeAsString());
    ASSERT_TRUE(db->Apply(std::vector{raft::Entry{1, ++index, raft::EntryKind::kCommand, bytes}}));
    // Real time: the limit only guards against a hang.
    for (int i = 0; i < 6'000 && db->disk_bytes() > 100'000; ++i) {
      std::this_thread::sleep_for(std::chrono::milliseconds(50));
    }
    EXPECT_LE(db->disk_bytes(), 100'000);
  }
}

}  // namespace
}  // namespace quorate::storage::storage_reclaim_test
