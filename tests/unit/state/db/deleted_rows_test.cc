// Commands cross a run of deleted rows once, and ranges whose reads skip many are compacted.
#include <gtest/gtest.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/snapshot.h>

#include <map>
#include <random>
#include <string>

#include "storage/state/db/change_set.h"
#include "storage/state/db/merged_cursor.h"
#include "storage/state/db/space/reclaimer.h"
#include "storage/state/db/sst_ingester.h"
#include "storage/state/db/state_reader.h"
#include "tests/support/storage_test_util.h"

namespace quorate::storage::deleted_rows_test {
namespace {

using Step = FamilyReclaimer::Step;

constexpr int kRows = 20'000;
constexpr std::uint64_t kFewSkips = 250;
constexpr ReclaimPolicy kOnlyForReads{.min_garbage = 1 << 30};

std::string Key(int number) {
  return "k" + std::to_string(1'000'000 + number);
}

class DeletedRows : public testing::TestWithParam<Family> {
 protected:
  void SetUp() override {
    ASSERT_TRUE(
        engine_->db->SetOptions(&engine_->Of(GetParam()), {{"disable_auto_compactions", "true"}})
            .ok());
  }
  void Put(int begin, int end, const std::string& value = "v") {
    for (int i = begin; i < end; ++i) {
      GetParam() == Family::kRows ? changes_.PutRow(Key(i), value)
                                  : changes_.Put(Key(i), {}, value);
      model_[Key(i)] = changes_.changes().back().stored;
    }
  }
  void Delete(int begin, int end) {
    for (int i = begin; i < end; ++i) {
      GetParam() == Family::kRows ? changes_.DeleteRow(Key(i)) : changes_.Delete(Key(i));
      model_.erase(Key(i));
    }
  }
  void Write() {
    layers_->Write(changes_.changes(), {layers_->applied().index + 1, 1});
    changes_.Clear();
  }
  void WriteAhead() {
    layers_->WriteAhead(changes_.changes(), layers_->applied().index + 1);
    changes_.Clear();
  }
  void Flush() {
    Write();
    layers_->Freeze();
    ASSERT_TRUE(SstIngester(*engine_).IngestLayer(*layers_->frozen(), [] {}));
    layers_->DropFrozen();
  }
  // Returns the rows that a command skips to find the first live one.
  std::uint64_t SkipsOfCommand(int from = 0) {
    Write();
    const SkipLimit count(SkipLimit::kOnlyCount);
    const auto cursor = changes_.NewCursor(GetParam(), Key(from), "").value();
    const auto expected = model_.lower_bound(Key(from));
    EXPECT_EQ(cursor->Valid() ? cursor->key() : "",
              expected != model_.end() ? expected->first : "");
    return count.skipped();
  }
  std::uint64_t SkipsOfScan() {
    const SkipLimit count(SkipLimit::kOnlyCount);
    const MergedCursor cursor(layers_->Current(), *engine_, GetParam(), {}, Key(0), "");
    return count.skipped();
  }
  int Random(int bound) { return static_cast<int>(random_() % static_cast<unsigned>(bound)); }
  void CompareRandomRange(int keys) {
    const int first = Random(keys);
    const std::string last = Random(3) == 0 ? "" : Key(first + 1 + Random(keys));
    const auto cursor = changes_.NewCursor(GetParam(), Key(first), last).value();
    auto row = model_.lower_bound(Key(first));
    while (row != model_.end() && (last.empty() || row->first < last)) {
      ASSERT_TRUE(cursor->Valid());
      ASSERT_EQ(cursor->key(), row->first);
      ASSERT_EQ(cursor->stored(), row->second);
      const std::string target = Random(30) == 0 ? Key(Random(keys)) : "";
      target > row->first ? cursor->Seek(target) : cursor->Next();
      row = target > row->first ? model_.lower_bound(target) : std::next(row);
    }
    ASSERT_FALSE(cursor->Valid());
    ASSERT_TRUE(cursor->status());
  }

  TemporaryDirectory root_{"deleted"};
  std::unique_ptr<Engine> engine_ = OpenEngine(root_ / "db", {}).value();
  std::shared_ptr<MemtableLayers> layers_ =
      std::make_shared<MemtableLayers>(raft::Position(), 1 << 30);
  RecordCache cache_{0};
  StateReader reader_{*engine_, layers_, cache_};
  ChangeSet changes_{reader_};
  FamilyReclaimer reclaimer_{*engine_, layers_, GetParam()};
  std::map<std::string, std::string> model_;
  std::mt19937 random_{static_cast<unsigned>(GetParam())};
};

INSTANTIATE_TEST_SUITE_P(Families, DeletedRows, testing::Values(Family::kRecords, Family::kRows));

TEST_P(DeletedRows, CursorsAgreeWithAMap) {
  constexpr int kKeys = 3'000;
  const StateReader::Batch reuses_iterators(reader_);
  for (int step = 1; step <= 4'000; ++step) {
    const int at = Random(kKeys);
    Put(at, at + 1 + (Random(20) == 0 ? Random(200) : 0), std::to_string(step));
    if (const int from = Random(kKeys); Random(5) == 0) Delete(from, from + Random(600));
    if (Random(3) > 0) Random(2) == 0 ? Write() : WriteAhead();
    if (step % 100 == 70) {
      Write();
      layers_->Freeze();
    }
    if (step % 100 == 0) Flush();
    if (step % 1'000 == 0) reclaimer_.Run({.per_deleted = 100}, {});
    ASSERT_NO_FATAL_FAILURE(CompareRandomRange(kKeys)) << "step " << step;
  }
  EXPECT_GT(layers_->EmptySpansOf(GetParam()).bytes(), 0);
}

TEST_P(DeletedRows, ShortRangesShareAnIteratorUntilAFlush) {
  const StateReader::Batch batch(reader_);
  const auto blocks_for = [&](int row) {
    const rocksdb::PerfContext& counts = *rocksdb::get_perf_context();
    const std::uint64_t before = counts.block_cache_hit_count + counts.block_read_count;
    const auto cursor = reader_.NewCursor(GetParam(), Key(row), Key(row + 1)).value();
    EXPECT_EQ(cursor->stored(), model_[Key(row)]);
    cursor->Next();
    EXPECT_FALSE(cursor->Valid());
    return counts.block_cache_hit_count + counts.block_read_count - before;
  };
  for (const char* const value : {"old", "new"}) {
    Put(0, 30, value);
    Flush();
    EXPECT_GT(blocks_for(5), 0);
    for (const int row : {20, 3, 4}) EXPECT_EQ(blocks_for(row), 0);
  }
}

TEST_P(DeletedRows, ManyVersionsOfOneKeyNeitherRepeatItNorStopTheCursor) {
  const rocksdb::ManagedSnapshot snapshot(engine_->db.get());
  for (int version = 0; version < 80; ++version) {
    Put(0, 30, std::to_string(version));
    Delete(5, 25);
    Flush();
  }
  for (int i = 0; i < 100; ++i) ASSERT_NO_FATAL_FAILURE(CompareRandomRange(30));
}

TEST_P(DeletedRows, ARunIsCrossedOnce) {
  Put(0, kRows + 1);
  Flush();
  Delete(0, kRows);
  EXPECT_GE(SkipsOfCommand(), kRows);
  for (int from = 0; from < kRows; from += 777) EXPECT_LT(SkipsOfCommand(from), kFewSkips);
  Flush();
  for (int from = 0; from < kRows; from += 777) EXPECT_LT(SkipsOfCommand(from), kFewSkips);
}

TEST_P(DeletedRows, RocksDbDoesNotRunAheadOfARowInTheMemtable) {
  Delete(0, kRows);
  Flush();
  Put(0, 1);
  EXPECT_LT(SkipsOfCommand(), kFewSkips);
}

TEST_P(DeletedRows, AQueueStaysCheap) {
  for (int i = 0; i < 5'000; ++i) {
    Put(i, i + 1);
    ASSERT_LT(SkipsOfCommand(), kFewSkips);
    Delete(i, i + 1);
    if (i % 1'000 == 999) Flush();
  }
  EXPECT_LT(layers_->EmptySpansOf(GetParam()).bytes(), 8'000);
}

TEST_P(DeletedRows, APutCostsOnlyOneSpan) {
  Delete(0, kRows);
  Flush();
  EXPECT_GE(SkipsOfCommand(), kRows);
  for (int i = 0; i < 1'000; ++i) {
    const int at = Random(kRows);
    Put(at, at + 1);
    Delete(at, at + 1);
    // The put leaves two runs, and a command enters both.
    ASSERT_LT(SkipsOfCommand(), EmptySpans::kMaxRowsPerSpan + 2 * kFewSkips);
  }
  EXPECT_LT(layers_->EmptySpansOf(GetParam()).bytes(), 40'000);
}

TEST_P(DeletedRows, ARangeIsCompactedWhenItsReadsHavePaid) {
  Put(2'000, 6'000, std::string(1'000, 'v'));
  Put(0, 2'000);
  Flush();
  Delete(0, 2'000);
  Write();
  EXPECT_EQ(SkipsOfScan(), 2'000);
  EXPECT_EQ(reclaimer_.Run(kOnlyForReads, {}), Step::kIdle);
  for (int i = 0; i < 20; ++i) GetParam() == Family::kRows ? SkipsOfCommand() : SkipsOfScan();
  EXPECT_EQ(reclaimer_.Run(kOnlyForReads, {}), Step::kNeedsFlush);
  {
    const rocksdb::ManagedSnapshot snapshot(engine_->db.get());
    Flush();
    EXPECT_EQ(reclaimer_.Run(kOnlyForReads, {}), Step::kBlocked);
  }
  EXPECT_EQ(reclaimer_.Run(kOnlyForReads, {}), Step::kCompacted);
  EXPECT_EQ(SkipsOfScan(), 0);
}

TEST_P(DeletedRows, NoNumberOfReadsRewritesMuchForFewRows) {
  Put(1'100, 1'400, std::string(100'000, 'v'));
  Delete(0, 1'100);
  Flush();
  for (int i = 0; i < 500; ++i) SkipsOfScan();
  EXPECT_EQ(reclaimer_.Run(kOnlyForReads, {}), Step::kIdle);
}

TEST_P(DeletedRows, ALongRunOfRecordsNeedsNoRead) {
  Delete(0, kRows);
  Flush();
  const Step step = reclaimer_.Run({.min_garbage = 1 << 30, .anticipates_reads = true}, {});
  EXPECT_EQ(step, GetParam() == Family::kRecords ? Step::kCompacted : Step::kIdle);
}

TEST(EmptySpans, ShortRunsAndLongNamesDoNotDisplaceALongRun) {
  EmptySpans spans;
  for (int i = 0; i < kRows; i += 16) spans.Add(Key(i), Key(i + 16), 16);
  for (int i = 0; i < 50'000; ++i) {
    const std::string name = "other" + Key(i) + std::string(i % 10 == 0 ? 4'000 : 0, 'x');
    spans.Add(name, name + "z", 16);
    ASSERT_LE(spans.bytes(), EmptySpans::kMaxBytes);
  }
  EXPECT_GE(spans.Follow(Key(0), "").rows, kRows - EmptySpans::kMaxRowsPerSpan);
}

TEST(EmptySpans, PutsDropUnusedSpans) {
  EmptySpans spans;
  spans.Add("a", "b", 16);
  for (int i = 0; i < 1'000; ++i) spans.OnPut("c");
  EXPECT_EQ(spans.bytes(), 0);
}

}  // namespace
}  // namespace quorate::storage::deleted_rows_test
