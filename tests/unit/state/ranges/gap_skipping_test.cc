// GapSkippingState returns what the state returns, and passes each tombstone once.
#include <gtest/gtest.h>

#include <random>
#include <vector>

#include "storage/state/ranges/gap_skipping_state.h"

namespace quorate::storage::gap_skipping_test {
namespace {

using Entries = std::map<std::string, bool, std::less<>>;  // false for a tombstone

class TombstoneCursor final : public Cursor {
 public:
  TombstoneCursor(const Entries& entries, std::string_view first, std::string_view last,
                  std::size_t& skipped)
      : entries_(entries), at_(entries.lower_bound(first)), last_(last), skipped_(skipped) {
    Settle();
  }

  bool Valid() const override { return InRange(); }
  std::string_view key() const override { return at_->first; }
  std::string_view stored() const override { return at_->first; }
  void Next() override {
    ++at_;
    Settle();
  }
  void Seek(std::string_view target) override {
    EXPECT_TRUE(Valid() && target > key());
    at_ = entries_.lower_bound(target);
    Settle();
  }
  Status status() const override { return {}; }

 private:
  bool InRange() const { return at_ != entries_.end() && (last_.empty() || at_->first < last_); }
  void Settle() {
    for (; InRange() && !at_->second; ++at_) ++skipped_;
  }

  const Entries& entries_;
  Entries::const_iterator at_;
  const std::string last_;
  std::size_t& skipped_;
};

struct TombstoneState final : ReadableState {
  Result<std::optional<Record>> Get(std::string_view /*key*/) const override { return {}; }
  Result<std::optional<std::string>> GetRow(std::string_view /*name*/) const override { return {}; }
  Result<std::unique_ptr<Cursor>> NewCursor(Family family, std::string_view first,
                                            std::string_view last) const override {
    if (failing) return Fail(ErrorCode::kIo, "the disk has failed");
    return std::make_unique<TombstoneCursor>(family == Family::kRows ? rows : records, first, last,
                                             skipped);
  }

  Entries records;
  Entries rows;
  bool failing = false;
  mutable std::size_t skipped = 0;
};

void UsePlainCursors(const GapSkippingState& state) {
  for (std::size_t i = 0; i < GapSkippingState::kPlainCursors; ++i) {
    EXPECT_TRUE(state.NewCursor(Family::kRows, "z", ""));
  }
}

// Up to four of three characters, so that keys are often adjacent, or equal to bounds.
std::string RandomKey(std::mt19937& random) {
  std::string key(random() % 5, ' ');
  for (char& character : key) character = static_cast<char>(random() % 3);
  return key;
}

// Opens a random cursor, and moves it at random.
std::vector<std::string> Walk(const ReadableState& state, std::mt19937 random) {
  const Family family = random() % 2 == 0 ? Family::kRows : Family::kRecords;
  const std::string first = RandomKey(random);
  const std::unique_ptr<Cursor> cursor = state.NewCursor(family, first, RandomKey(random)).value();
  std::vector<std::string> seen;
  while (cursor->Valid() && random() % 16 != 0) {
    seen.emplace_back(cursor->stored());
    const std::string target = RandomKey(random);
    if (target > cursor->key() && random() % 4 == 0) {
      cursor->Seek(target);
    } else {
      cursor->Next();
    }
  }
  return seen;
}

TEST(GapSkippingStateTest, ReturnsTheSameKeysAndPassesEachTombstoneOnce) {
  std::mt19937 random(1);
  for (int round = 0; round < 36; ++round) {
    TombstoneState plain;
    for (Entries* const entries : {&plain.records, &plain.rows}) {
      for (int i = 0; i < 100; ++i) (*entries)[RandomKey(random)] = random() % 10 < round % 6U;
    }
    const TombstoneState counted = plain;
    const GapSkippingState skipping(counted);
    UsePlainCursors(skipping);
    for (int i = 0; i < 60; ++i) {
      random.discard(100);
      ASSERT_EQ(Walk(skipping, random), Walk(plain, random)) << "round " << round;
    }
    std::size_t tombstones = 0;
    for (const Entries* const entries : {&plain.records, &plain.rows}) {
      for (const auto& [key, exists] : *entries) tombstones += exists ? 0 : 1;
    }
    EXPECT_LE(counted.skipped, tombstones);
    EXPECT_GT(plain.skipped, tombstones);
  }
}

TEST(GapSkippingStateTest, AnErrorIsReportedAndIsNoGap) {
  TombstoneState state;
  state.records["k"] = true;
  const GapSkippingState skipping(state);
  UsePlainCursors(skipping);
  state.failing = true;
  EXPECT_FALSE(skipping.Keys("", "", 1));
  state.failing = false;
  EXPECT_EQ(skipping.Keys("", "", 1).value().size(), 1U);
}

}  // namespace
}  // namespace quorate::storage::gap_skipping_test
