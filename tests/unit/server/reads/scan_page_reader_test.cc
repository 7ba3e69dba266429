// The work of one-level listings.
#include "src/server/reads/scan_page_reader.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "storage/state/counting_state.h"
#include "tests/unit/state/range_command_test.h"

namespace quorate::server::scan_page_reader_test {
namespace {

class Listing : public storage::range_commands::RangeCommandTest {
 protected:
  struct Cost {
    std::uint64_t items = 0;
    std::uint64_t jobs = 0;
    storage::Work visited;
  };

  Cost List(raft::Index as_of, storage::DeletionIndex* deletions = nullptr) {
    Cursor from;
    from.separator = "/";
    from.max_items = from.remaining = 1'000;
    from.as_of = as_of;
    Cost cost;
    const auto view = db_->View();
    const storage::CountingState counted(*view, cost.visited);
    ReadWork work;
    EncodedPage page;
    do {
      const std::string first = std::exchange(page.paused_at, std::nullopt).value_or("");
      std::optional<storage::DeletedKeys> deleted;
      if (deletions != nullptr) {
        deleted = deletions->Find(db_->changes(), {first, "", as_of, view->at().index});
      }
      EXPECT_TRUE(as_of == 0 ? ReadCurrentItems(counted, {}, from, first, page, work)
                             : ReadPastItems(counted, from, first, page, work,
                                             deleted ? &*deleted : nullptr));
      ++cost.jobs;
    } while (page.paused_at);
    cost.items = page.count;
    return cost;
  }
};

TEST_F(Listing, VisitsOneKeyOfEachGroup) {
  Must(storage::range_commands::HistoryOnCommand(""));
  for (int group = 0; group < 10; ++group) Fill(std::to_string(group) + "/", 10'000);
  const Cost current = List(0);
  EXPECT_EQ(current.items, 10U);
  EXPECT_EQ(current.visited.rows_read, 11U);  // the last seek finds the end
  const Cost past = List(db_->applied().index);
  EXPECT_EQ(past.items, 10U);
  EXPECT_EQ(past.visited.rows_read, 22U);  // each seek also finds a row of history
}

TEST_F(Listing, VisitsOnlyTheGroupsOfARecentIndex) {
  namespace commands = storage::range_commands;
  Must(commands::HistoryOnCommand(""));
  for (int group = 100; group < 400; ++group) Fill(std::to_string(group) + "/", 5);
  const raft::Index index =
      Must(commands::Do({commands::DeleteOp(commands::Between("100", "250"))}));
  Must(commands::Do({commands::DeleteOp(commands::Between("300", "350"))}));
  storage::DeletionIndex deletions;
  const Cost recent = List(index, &deletions);
  EXPECT_EQ(recent.items, 150U);
  EXPECT_LT(recent.visited.rows_read, 250U);
  EXPECT_EQ(List(index).items, 150U);
}

TEST_F(Listing, SpreadsManyGroupsOverSeveralJobs) {
  for (int group = 0; group < 300; ++group) Fill(std::to_string(group) + "/", 2);
  const Cost cost = List(0);
  EXPECT_EQ(cost.items, 300U);
  EXPECT_EQ(cost.jobs, 3U);
}

}  // namespace
}  // namespace quorate::server::scan_page_reader_test
