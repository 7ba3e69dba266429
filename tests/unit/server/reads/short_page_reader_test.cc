// The limits on the pages that a gateway's thread reads.
#include "src/server/reads/short_page_reader.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>

#include "tests/unit/state/range_command_test.h"

namespace quorate::server::short_page_reader_test {

namespace commands = storage::range_commands;

class ShortPages : public commands::RangeCommandTest {
 protected:
  std::optional<ScanPage> Read(const Range& range, const ScanOptions& options = {}) {
    const std::shared_ptr<const storage::StateMachine> state(std::shared_ptr<void>(), db_.get());
    const auto read = reader_.Read(state, range, options, [](auto, auto&) { return true; });
    return read ? std::optional(read->page) : std::nullopt;
  }
  // Sorts the memtables, as the read worker would.
  void Sort() {
    for (const auto family : {storage::Family::kRecords, storage::Family::kRows}) {
      ASSERT_TRUE(db_->View()->NewCursor(family, "", ""));
    }
  }

  ShortPageReader reader_;
};

TEST_F(ShortPages, ALongSortIsLeftToOthers) {
  Fill("a/", 5'000);
  EXPECT_FALSE(Read(Range::Prefix("a/")));
  Sort();
  const ScanPage page = Read(Range::Prefix("a/")).value();
  EXPECT_EQ(page.items.size(), 1'000U);
  EXPECT_EQ(Read({page.resume, ""}).value().items.front().key, "a/1001000");
}

TEST_F(ShortPages, ALongWalkOverDeletedKeysIsLeftToOthers) {
  Must(commands::HistoryOnCommand(""));
  Fill("a/", 3'000);
  Fill("b/", 3);
  Must(commands::Do({commands::DeleteOp(commands::Under("a/"))}));
  const ScanOptions past{.level = AsOf(db_->applied().index)};
  Fill("c/", 3'000);
  Sort();
  EXPECT_FALSE(Read({"a/", "c"}));
  EXPECT_FALSE(Read({"a/", "c"}, past));
  EXPECT_FALSE(Read(Range::Prefix("c/"), past));
  EXPECT_EQ(Read(Range::Prefix("b/")).value().count, 3U);
  EXPECT_EQ(Read(Range::Prefix("b/"), past).value().count, 3U);
}

TEST_F(ShortPages, APastStateNeedsItsHistory) {
  Must(commands::HistoryOnCommand("a/"));
  Fill("a/", 3);
  const ScanOptions past{.level = AsOf(db_->applied().index)};
  Must(commands::Do({commands::DeleteOp(commands::Under("a/"))}));
  EXPECT_EQ(Read(Range::Prefix("a/"), past).value().items.size(), 3U);
  EXPECT_EQ(Read(Range::Prefix("a/")).value().count, 0U);
  EXPECT_FALSE(Read(Range::All(), past));
}

}  // namespace quorate::server::short_page_reader_test
