// Cursors count the deleted keys that they step over, and stop at a limit.
#include "storage/state/skip_limit.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "storage/state/ranges/resumable_state.h"
#include "tests/unit/state/storage_command_test.h"

namespace quorate::storage::skip_limit_test {
namespace {

constexpr std::size_t kLimit = 50;

class DeletedKeys : public CommandTest {
 protected:
  // Deletes all keys but the last ones and a few between.
  void SetUp() override {
    CommandTest::SetUp();
    std::vector<wire::Command> puts;
    std::vector<wire::Command> deletes;
    for (int i = 1000; i < 2000; ++i) {
      const std::string key = std::to_string(i);
      puts.push_back(PutCommand(key, "v"));
      if (i == 1300 || (i > 1700 && i % 20 == 19)) {
        kept_.push_back(key);
      } else {
        deletes.push_back(DeleteCommand(key));
      }
    }
    ApplyAll(puts);
    ASSERT_TRUE(db_->Flush());
    ApplyAll(deletes);
  }

  void ExpectBoundedSteps() {
    const auto view = db_->View();
    ExpectBoundedSteps(*view, kAscending);
    ExpectBoundedSteps(*view, kDescending);
    ExpectResumableRead(*view);
  }

  void ExpectBoundedSteps(const ReadableState& view, KeyOrder order) {
    const SkipLimit total(SkipLimit::kOnlyCount);
    std::vector<std::string> keys;
    std::set<std::string> starts;
    for (std::optional<std::string> start = ""; start;) {
      ASSERT_TRUE(starts.insert(*start).second);
      const SkipLimit limit(kLimit, order);
      const std::optional<std::string>& stop = limit.stop(Family::kRecords);
      const auto add = [&](std::string_view key, const RecordHead&, std::string_view) {
        if (!stop || order.Precedes(key, *stop)) keys.emplace_back(key);
        return true;
      };
      const auto [first, last] = order.Between(*start, "");
      ASSERT_TRUE(view.Visit(first, last, {.order = order}, add));
      EXPECT_LE(limit.skipped(), 2 * kLimit);
      start = stop ? std::optional(order.Before(*stop)) : std::nullopt;
    }
    if (order.descending) std::ranges::reverse(keys);
    EXPECT_EQ(keys, kept_);
    EXPECT_GE(total.skipped(), 1000 - kept_.size());
  }

  void ExpectResumableRead(const ReadableState& view) {
    ResumableState::Progress progress;
    Result<std::vector<std::string>> keys;
    std::size_t attempts = 0;
    do {
      const SkipLimit total(SkipLimit::kOnlyCount);
      keys = ResumableState(view, kLimit, progress).Keys("", "", SIZE_MAX);
      EXPECT_EQ(keys.has_value(), !progress.paused);
      EXPECT_LE(total.skipped(), 4 * kLimit);
      ASSERT_LT(++attempts, 100U);
    } while (progress.paused);
    EXPECT_EQ(keys.value(), kept_);
    EXPECT_GT(attempts, 5U);
  }

  std::vector<std::string> kept_;
};

TEST_F(DeletedKeys, InTheMemtable) {
  ExpectBoundedSteps();
}

TEST_F(DeletedKeys, InFiles) {
  ASSERT_TRUE(db_->Flush());
  ExpectBoundedSteps();
}

// The keys of a queue are deleted before their flush, so the files have only their tombstones.
TEST_F(DeletedKeys, InTheMemtableJustBeforeManyInFiles) {
  const auto put_and_delete = [this](int first, int last) {
    std::vector<wire::Command> commands;
    for (int i = first; i < last; ++i) {
      commands.push_back(PutCommand(std::to_string(i), "v"));
      commands.push_back(DeleteCommand(std::to_string(i)));
    }
    ApplyAll(commands);
  };
  put_and_delete(3001, 3200);
  ASSERT_TRUE(db_->Flush());
  put_and_delete(3000, 3001);
  ExpectBoundedSteps();
}

}  // namespace
}  // namespace quorate::storage::skip_limit_test
