// The work of scans that ask the change log for deleted keys. The property test checks their
// results.
#include "storage/state/watch/deleted_keys.h"

#include <random>
#include <set>
#include <vector>

#include "storage/state/counting_state.h"
#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::range_commands::deleted_keys_test {
namespace {

class RecentScan : public RangeCommandTest {
 protected:
  void SetUp() override {
    RangeCommandTest::SetUp();
    Must(HistoryOnCommand(""));
  }

  void PassThrough(const std::string& prefix, int thousands) {
    for (int i = 0; i < thousands; ++i) {
      Fill(prefix + std::to_string(i), 1'000);
      Must(Do({DeleteOp(Under(prefix))}));
    }
  }

  Names Scan(raft::Index index) {
    const auto view = db_->View();
    auto deleted = deletions_.Find(db_->changes(), {"q/", "q0", index, view->at().index});
    if (!deleted) return {"unknown"};
    work_ = {};
    Names keys;
    const auto add = [&](const PastKey& past) {
      if (past.head) keys.push_back(std::string(past.key) + "=" + std::string(past.value));
      return true;
    };
    EXPECT_TRUE(ForEachAsOf(CountingState(*view, work_), "q/", "q0", index, add, true,
                            [&](std::string_view first) { return deleted->FirstFrom(first); }));
    return keys;
  }

  DeletionIndex deletions_;
  Work work_;
};

TEST_F(RecentScan, ReadsNoPastRowOfAnUnchangedRange) {
  PassThrough("q/", 3);
  const raft::Index index = Must(Do({PutOp("q/a", "1")}));
  PassThrough("other/", 5);
  EXPECT_EQ(Scan(index), Names{"q/a=1"});
  EXPECT_EQ(work_.rows_read, 2U);  // the second step finds the end
  deletions_.TakeExamined();
  EXPECT_EQ(Scan(index), Names{"q/a=1"});
  EXPECT_LT(deletions_.TakeExamined(), 2'000U);  // only the newest block is read again
}

TEST_F(RecentScan, PassesFewOfTheKeysThatCameAndWent) {
  PassThrough("q/before", 3);
  const raft::Index index = Must(Do({PutOp("q/a", "1"), PutOp("q/m", "2"), PutOp("q/z", "3")}));
  PassThrough("q/later", 3);
  Must(Do({DeleteOp(Key("q/a")), PutOp("q/m", "4"), PutOp("q/n", "5"), DeleteOp(Key("q/z"))}));
  Must(Do({PutOp("q/z", "6")}));
  EXPECT_EQ(Scan(index), (Names{"q/a=1", "q/m=2", "q/z=3"}));
  EXPECT_LT(work_.rows_read, 200U);
}

TEST_F(RecentScan, ADescendingScanReadsAtMostTwiceTheRowsOfLongHistories) {
  std::vector<raft::Index> rounds;
  for (int round = 0; round < 40; ++round) {
    Fill("q/", 200);
    rounds.push_back(db_->applied().index);
    if (round == 30) {
      ASSERT_TRUE(db_->Flush());
    }
  }
  const auto view = db_->View();
  const auto rows_read = [&](raft::Index index, KeyOrder order) {
    Work work;
    int keys = 0;
    const auto add = [&](const PastKey& past) {
      const Record expected = GetAsOf(*view, past.key, index).value().record.value();
      EXPECT_EQ(past.head.value().mod_index, expected.mod_index);
      return ++keys < 50;
    };
    EXPECT_TRUE(
        ForEachAsOf(CountingState(*view, work), "q/", "q0", index, add, true, nullptr, order));
    return work.rows_read;
  };
  for (const raft::Index index : rounds) {
    EXPECT_LE(rows_read(index, kDescending), 2 * rows_read(index, kAscending)) << index;
  }
}

void AddDeletion(ChangeLog& log, raft::Index index, const std::string& key, raft::Index created) {
  log.BeginEntry(index);
  log.Add({index, key, std::nullopt, "", std::nullopt, RecordMeta{created, created, 1}});
}

std::set<std::string> AllOf(DeletedKeys keys) {
  std::set<std::string> all;
  for (auto key = keys.FirstFrom(""); key; key = keys.FirstFrom(std::string(*key) + '\0')) {
    all.emplace(*key);
  }
  return all;
}

TEST(DeletionIndex, FindsTheDeletionsOfALongLogInSeveralCalls) {
  constexpr raft::Index kLast = 120'000;
  ChangeLog log(0, 64 << 20);
  std::mt19937_64 random(1);
  std::vector<std::string> keys(1);
  for (raft::Index index = 1; index <= kLast; ++index) {
    AddDeletion(log, index, keys.emplace_back(std::to_string(random())), /*created=*/0);
  }
  DeletionIndex deletions;
  EXPECT_FALSE(deletions.Find(log, {"", "", 0, kLast}));
  EXPECT_TRUE(deletions.Find(log, {"", "", 0, kLast}));
  for (int round = 0; round < 10; ++round) {
    const raft::Index after = random() % kLast;
    const raft::Index through = round % 2 == 0 ? kLast : after + random() % (kLast - after);
    std::set<std::string> expected;
    for (raft::Index index = after + 1; index <= through; ++index) {
      if (keys[index].starts_with("77")) expected.insert(keys[index]);
    }
    auto found = deletions.Find(log, {"77", "78", after, through});
    ASSERT_TRUE(found);
    EXPECT_EQ(AllOf(*std::move(found)), expected) << after << " to " << through;
  }
}

TEST(DeletionIndex, KnowsOnlyUnchangedRangesOfAForgottenTime) {
  constexpr raft::Index kLast = 10'000;
  ChangeLog log(5, 128 << 10);
  AddDeletion(log, 6, "a", /*created=*/1);
  for (raft::Index index = 7; index < kLast; ++index) AddDeletion(log, index, "z", index - 1);
  AddDeletion(log, kLast, "b", /*created=*/1);
  DeletionIndex deletions;
  EXPECT_FALSE(deletions.Find(log, {"b", "c", 4, kLast}));
  EXPECT_FALSE(deletions.Find(log, {"a", "c", 5, kLast}));
  auto found = deletions.Find(log, {"a", "c", 6, kLast});
  ASSERT_TRUE(found);
  EXPECT_EQ(AllOf(*std::move(found)), std::set<std::string>{"b"});
}

}  // namespace
}  // namespace quorate::storage::range_commands::deleted_keys_test
