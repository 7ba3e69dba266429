#include "storage/state/db/salvage/salvage.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <random>

#include "tests/unit/state/storage_command_test.h"

namespace quorate::storage::salvage_test {
namespace {

using Contents = std::map<std::string, std::string>;
using Path = std::filesystem::path;

std::string KeyOf(int number) {
  return "k/" + std::to_string(10'000 + number);
}

void Flip(const Path& table, std::uintmax_t offset) {
  std::fstream file(table, std::ios::in | std::ios::out | std::ios::binary);
  const auto at = static_cast<std::streamoff>(offset);
  const int byte = file.seekg(at).get();
  ASSERT_TRUE(file.seekp(at).put(static_cast<char>(byte ^ 1)).flush());
}

class SalvageTest : public CommandTest {
 protected:
  void SetUp() override {
    constexpr std::chrono::hours kNever{1};
    const DatabaseOptions uncached{
        .cache_bytes = 0, .sweep_interval = kNever, .reclaim_delay = kNever};
    db_ = OpenDatabase(root_ / "db", uncached).value();
    SetFeatureVersion(raft::kFeatureVersion);
  }

  // Gives every `step`-th key an incompressible value, or deletes it if `bytes` is 0.
  void Write(int first, int last, int step, std::size_t bytes) {
    for (int number = first; number < last; number += step) {
      const std::string key = KeyOf(number);
      std::minstd_rand random(db_->applied().index);
      std::string& value = expected_[key].assign(bytes, '\0');
      for (char& byte : value) byte = static_cast<char>(random());
      Apply(bytes == 0 ? DeleteCommand(key) : PutCommand(key, value));
      if (bytes == 0) expected_.erase(key);
    }
  }

  // Largest first.
  std::vector<Path> Tables() const {
    std::vector<Path> tables;
    for (const auto& file : std::filesystem::directory_iterator(root_ / "db")) {
      if (file.path().extension() == ".sst") tables.push_back(file.path());
    }
    std::ranges::sort(tables, std::greater(), [](const Path& path) { return file_size(path); });
    return tables;
  }

  // Expects exactly the keys that a get can read, and a lost range around each other one. Returns
  // the number of lost ranges.
  std::size_t Check(const StateView& view, const KeySet::Span& range = {}) const {
    std::vector<Contents::value_type> saved;
    std::vector<KeySet::Span> spans;
    for (std::optional<std::string> next = range.first; next;) {
      const SalvagedPage page = SalvagePage(view, *next, range.last).value();
      EXPECT_LE(page.items.size(), SalvagedPage::kMaxKeys);
      EXPECT_LE(page.lost.size(), SalvagedPage::kMaxLostRanges);
      for (const auto& [key, record] : page.items) saved.emplace_back(key, record.value);
      spans.insert(spans.end(), page.lost.begin(), page.lost.end());
      next = page.next;
    }
    const KeySet lost(spans, /*join=*/true);
    EXPECT_TRUE(KeySet({range}, /*join=*/true).Contains(lost));
    EXPECT_TRUE(saved == Readable(view, range, lost)) << saved.size() << " keys were saved";
    return lost.spans().size();
  }

  std::vector<Contents::value_type> Readable(const StateView& view, const KeySet::Span& range,
                                             const KeySet& lost) const {
    std::vector<Contents::value_type> readable;
    for (const auto& [key, value] : expected_) {
      if (key < range.first || !range.EndsAfter(key)) continue;
      if (view.Get(key)) {
        readable.emplace_back(key, value);
      } else {
        EXPECT_NE(lost.Find(key), nullptr) << key;
      }
    }
    return readable;
  }

  Contents expected_;
};

TEST_F(SalvageTest, SavesExactlyTheReadableKeysWhereverATableIsDamaged) {
  Write(0, 200, 1, 100);
  Write(5, 200, 50, 3'000);  // separate values
  ASSERT_TRUE(db_->Flush());
  Write(40, 160, 3, 300);
  Write(41, 160, 9, 0);
  ASSERT_TRUE(db_->Flush());
  Write(0, 220, 7, 10);
  Write(1, 220, 13, 0);
  const auto view = db_->View();
  EXPECT_EQ(Check(*view), 0U);
  std::size_t lost = 0;
  for (const Path& table : Tables()) {
    const std::uintmax_t size = file_size(table);
    // The small blocks, such as the index, are at the end.
    for (std::uintmax_t at = 0; at < size; at += size - at > 3'000 ? 1'000U : 60U) {
      SCOPED_TRACE(table.string() + " at " + std::to_string(at));
      Flip(table, at);
      lost += Check(*view) + Check(*view, {KeyOf(70), KeyOf(90)});
      Flip(table, at);
    }
  }
  EXPECT_GT(lost, 40U);
  EXPECT_NE(db_->corruption(), "");
}

TEST_F(SalvageTest, FindsTheBlocksBetweenDamagedOnesAndIgnoresLaterWrites) {
  Write(0, 4'000, 1, 100);
  ASSERT_TRUE(db_->Flush());
  Write(0, 4'000, 50, 10);
  const auto view = db_->View();
  Apply(DeleteCommand(KeyOf(50)));
  Apply(PutCommand(KeyOf(100), "later"));
  for (std::uintmax_t i = 0; i < 20; ++i) Flip(Tables().front(), 130'000 + i * 9'000);
  EXPECT_EQ(Check(*view), 20U);
}

TEST_F(SalvageTest, LosesOnlyTheKeysOfDamagedSeparateValues) {
  Write(0, 150, 1, 8'000);
  ASSERT_TRUE(db_->Flush());
  for (std::uintmax_t i = 0; i < 40; ++i) Flip(Tables().front(), 4'000 + i * 16'100);
  EXPECT_EQ(Check(*db_->View()), 40U);
}

}  // namespace
}  // namespace quorate::storage::salvage_test
