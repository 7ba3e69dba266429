// The history of changes, and the pages that watchers get from it.
#include "storage/state/watch/watch_page.h"

#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "storage/state/watch/change_log.h"
#include "storage/state/watch/saved_changes.h"
#include "tests/support/parsed_pages.h"

namespace quorate::storage::watch_page_test {
namespace {

std::vector<std::string> Told(const wire::WatchPage& page) {
  std::vector<std::string> told;
  for (const auto& change : page.changes()) {
    told.push_back(std::to_string(change.index()) + (change.deleted() ? " del " : " put ") +
                   change.key());
  }
  return told;
}

using Lines = std::vector<std::string>;

WatchProgress Fill(WatchPageCache& cache, const ChangeLog& log, const WatchedRange& range,
                   raft::Index after, raft::Index through, wire::WatchPage& page,
                   std::size_t entry_changes = PageLimits().entry_changes) {
  return FillAndParse(page, [&](EncodedPage& out) {
    return cache.Fill(log, range, after, through, out, entry_changes);
  });
}

TEST(ChangeLog, ReturnsEachChangeOfTheRangeInOrder) {
  ChangeLog log(10, 1 << 20);
  log.Add({11, "a", "1", std::nullopt});
  log.Add({12, "b", "2", std::nullopt});
  log.Add({12, "c", "3", "old"});
  log.Add({14, "b", std::nullopt, "2"});
  wire::WatchPage all;
  EXPECT_EQ(FillPage(log, {"", "", true}, 10, 14, all).next, 14U);
  EXPECT_EQ(Told(all), (Lines{"11 put a", "12 put b", "12 put c", "14 del b"}));
  EXPECT_EQ(all.changes(2).previous(), "old");
  EXPECT_FALSE(all.changes(0).has_previous());

  wire::WatchPage some;
  EXPECT_EQ(FillPage(log, {"b", "c", false}, 11, 13, some).next, 13U);
  EXPECT_EQ(Told(some), (Lines{"12 put b"}));
}

TEST(WatchPageCache, ReusesAPageOnlyForTheSameRequest) {
  ChangeLog log(0, 1 << 20);
  log.Add({1, "a", "1", "old"});
  log.Add({2, "b", "2", std::nullopt});
  WatchPageCache last;
  const auto told = [&](const ChangeLog& changes, const WatchedRange& range, raft::Index after,
                        raft::Index through) {
    wire::WatchPage page;
    EXPECT_EQ(Fill(last, changes, range, after, through, page).next, through);
    Lines lines = Told(page);
    if (page.changes_size() > 0 && page.changes(0).has_previous()) lines.emplace_back("previous");
    return lines;
  };
  const Lines both{"1 put a", "2 put b"};
  EXPECT_EQ(told(log, {}, 0, 2), both);
  EXPECT_EQ(told(ChangeLog(0, 1 << 20), {}, 0, 2), both) << "it has not looked";
  EXPECT_EQ(told(log, {}, 1, 2), Lines{"2 put b"});
  EXPECT_EQ(told(log, {}, 1, 1), Lines{});
  EXPECT_EQ(told(log, {"b", "", false}, 0, 2), Lines{"2 put b"});
  EXPECT_EQ(told(log, {"a", "", false}, 0, 2), both);
  EXPECT_EQ(told(log, {"a", "b", false}, 0, 2), Lines{"1 put a"});
  EXPECT_EQ(told(log, {"a", "b", true}, 0, 2), (Lines{"1 put a", "previous"}));
}

TEST(WatchPageCache, DefersAnEntryThatExceedsTheAllowanceWithinTheRange) {
  ChangeLog log(0, 1 << 20);
  log.Add({1, "a", "1", std::nullopt});
  for (const char* key : {"a", "b", "c"}) log.Add({2, key, std::nullopt, "1"});
  WatchPageCache cache;
  wire::WatchPage page;
  const WatchProgress before = Fill(cache, log, {}, 0, 2, page, 2);
  EXPECT_EQ(Told(page), Lines{"1 put a"});
  EXPECT_TRUE(before.next == 1 && !before.deferred);

  const WatchedRange in_parts{.first = "", .last = "", .partial = SkippedChanges{.entry = 2}};
  for (const WatchedRange& range : {WatchedRange(), in_parts}) {
    const WatchProgress at_entry = Fill(cache, log, range, 1, 2, page, 2);
    EXPECT_TRUE(at_entry.deferred && at_entry.compacted_through == 0);
    EXPECT_TRUE(page.changes().empty() && !page.partial());
    EXPECT_FALSE(Fill(cache, log, range, 1, 2, page).deferred);
    EXPECT_EQ(page.changes_size(), 3);
  }
  EXPECT_EQ(Fill(cache, log, {"b", ""}, 1, 2, page, 2).next, 2U);
  EXPECT_EQ(Told(page), (Lines{"2 del b", "2 del c"}));
}

// Every thousandth entry also changes two quiet keys, which sort between the busy ones. The changes
// fill about 100 blocks.
void AddBusyChanges(ChangeLog& log, const std::string& quiet) {
  const std::string value(400, 'v');
  for (raft::Index index = 1; index <= 15'000; ++index) {
    if (index % 1000 == 0) log.Add({index, quiet + "b", "", std::nullopt});
    log.Add({index, std::to_string(index % 10) + "/busy", value, std::nullopt});
    if (index % 1000 == 0) log.Add({index, quiet + "a", std::nullopt, std::nullopt});
  }
}

TEST(ChangeIndex, SkipsTheChangesOfOtherKeys) {
  ChangeIndex index;
  for (const std::string quiet : {"5/quiet/", "7/quiet/"}) {  // the second log replaces the first
    ChangeLog log(0, 64 << 20);
    AddBusyChanges(log, quiet);
    const std::string last = quiet + "z";
    wire::WatchPage scanned;
    wire::WatchPage searched;
    for (const raft::Index after : {0, 999, 1000, 7777}) {
      EXPECT_EQ(FillPage(log, {quiet, last}, after, 14'500, scanned).next, 14'500U);
      EXPECT_EQ(FillPage(log, {quiet, last}, after, 14'500, searched, {}, &index).next, 14'500U);
      EXPECT_EQ(Told(searched), Told(scanned));
    }
    // Only the first and the newest block are read in full.
    FillPage(log, {quiet, last}, 0, 15'000, searched, {}, &index);
    EXPECT_LT(FillPage(log, {quiet, last}, 0, 15'000, searched, {}, &index).scanned, 700U);
    EXPECT_EQ(searched.changes_size(), 30);
  }
}

TEST(ChangeIndex, APageStillEndsAtItsLimit) {
  ChangeLog log(0, 64 << 20);
  AddBusyChanges(log, "5/quiet/");
  wire::WatchPage page;
  FillPage(log, {"5/q", "5/r"}, 0, 15'000, page);
  const Lines expected = Told(page);
  ChangeIndex index;
  Lines lines;
  for (raft::Index at = 0; at < 15'000;) {
    const WatchProgress progress =
        FillPage(log, {"5/q", "5/r"}, at, 15'000, page, {.scanned_changes = 2'000}, &index);
    ASSERT_GT(progress.next, at);
    EXPECT_LT(progress.scanned, 7'000U);
    for (const std::string& line : Told(page)) lines.push_back(line);
    at = progress.next;
  }
  EXPECT_EQ(lines, expected);
}

TEST(ChangeLog, ReportsCompactedHistory) {
  ChangeLog log(0, 200 << 10);
  const std::string value(60 << 10, 'v');
  for (raft::Index index = 1; index <= 10; ++index) log.Add({index, "k", value, std::nullopt});
  wire::WatchPage page;
  const WatchProgress told = FillPage(log, {}, 0, 10, page);
  EXPECT_GT(told.compacted_through, 0U);
  EXPECT_LT(told.compacted_through, 10U);
  EXPECT_EQ(page.changes_size(), 0);
  const WatchProgress rest = FillPage(log, {}, told.compacted_through, 10, page);
  EXPECT_EQ(rest.compacted_through, 0U);
  EXPECT_EQ(page.changes(0).index(), told.compacted_through + 1);

  const ChangeLog started(100, 1 << 20);  // it has applied nothing yet
  EXPECT_EQ(FillPage(started, {}, 99, 100, page).compacted_through, 100U);
  EXPECT_EQ(FillPage(started, {}, 100, 100, page).compacted_through, 0U);
}

TEST(ChangeLog, PagesEndBetweenEntries) {
  ChangeLog log(0, 64 << 20);
  const std::string value(100 << 10, 'v');
  for (raft::Index index = 1; index <= 6; ++index) {
    log.Add({index, "a", value, std::nullopt});
    log.Add({index, "b", value, std::nullopt});
  }
  raft::Index at = 0;
  int changes = 0;
  while (at < 6) {
    wire::WatchPage page;
    const WatchProgress told = FillPage(log, {}, at, 6, page);
    ASSERT_GT(told.next, at);
    EXPECT_EQ(page.changes_size() % 2, 0);
    changes += page.changes_size();
    at = told.next;
  }
  EXPECT_EQ(changes, 12);
}

TEST(ChangeLog, AnEntryThatFitsIntoNoPageCountsAsCompacted) {
  ChangeLog log(0, 64 << 20);
  log.Add({1, "a", "1", std::nullopt});
  const std::string value(1 << 20, 'v');
  for (const char* key : {"b", "c", "d"}) log.Add({2, key, value, std::nullopt});
  log.Add({3, "e", "1", std::nullopt});
  wire::WatchPage page;
  const WatchProgress before = FillPage(log, {}, 0, 3, page);
  EXPECT_EQ(Told(page), Lines{"1 put a"});
  EXPECT_EQ(before.next, 1U);
  EXPECT_EQ(FillPage(log, {}, 1, 3, page).compacted_through, 2U);
  page.Clear();
  EXPECT_EQ(FillPage(log, {}, 2, 3, page).next, 3U);
  EXPECT_EQ(Told(page), Lines{"3 put e"});
}

TEST(ChangeLog, AnEntryContinuesInTheNextPageIfTheWatcherAllowsIt) {
  ChangeLog log(0, 64 << 20);
  log.Add({1, "b0", "1", std::nullopt});
  const std::string value(1 << 20, 'v');
  const std::string old(64 << 10, 'o');
  for (const char* key : {"a", "b1", "c", "b2", "b3"}) log.Add({2, key, value, old});
  log.Add({3, "b4", "1", std::nullopt});
  WatchPageCache cache;
  Lines lines;
  std::uint32_t skip = 0;
  for (raft::Index at = 0; at < 3;) {
    wire::WatchPage page;
    const WatchedRange range{"b", "c", true, SkippedChanges{at + 1, skip}};
    const WatchProgress told = Fill(cache, log, range, at, 3, page);
    ASSERT_EQ(told.compacted_through, 0U);
    ASSERT_EQ(page.changes_size(), 1);
    EXPECT_EQ(page.changes(0).has_previous(), page.changes(0).index() == 2);
    lines.push_back(Told(page)[0] + (page.partial() ? " ..." : ""));
    skip = page.partial() ? skip + 1 : 0;
    at = told.next;
  }
  EXPECT_EQ(lines, (Lines{"1 put b0", "2 put b1 ...", "2 put b2 ...", "2 put b3", "3 put b4"}));
}

TEST(ChangeLog, OneEntryMayExceedTheBudget) {
  ChangeLog log(0, 256 << 10);
  const std::string value(60 << 10, 'v');
  log.Add({1, "small", "1", std::nullopt});
  for (int i = 0; i < 20; ++i) log.Add({2, std::to_string(i), value, std::nullopt});
  log.Add({3, "k", value, std::nullopt});
  EXPECT_EQ(log.compacted_through(), 0U);
  for (raft::Index index = 4; index <= 10; ++index) log.Add({index, "k", value, std::nullopt});
  EXPECT_EQ(log.compacted_through(), 6U) << "the budget applies again";
}

TEST(SavedChanges, RestoreTheHistoryUpToTheAppliedIndex) {
  ChangeLog log(10, 1 << 20);
  log.Add({11, "a", "", "old"});
  log.Add({13, "b", std::nullopt, std::nullopt});
  log.Add({14, "c", "1", std::nullopt});
  const std::string saved = SaveChanges(log, 15, 1 << 20);
  ChangeLog restored(13, 1 << 20);
  RestoreChanges(saved, 13, restored);
  wire::WatchPage page;
  EXPECT_EQ(FillPage(restored, {"", "", true}, 10, 15, page).compacted_through, 0U);
  EXPECT_EQ(Told(page), (Lines{"11 put a", "13 del b"}));
  EXPECT_EQ(page.changes(0).previous(), "old");
  EXPECT_EQ(restored.compacted_through(), 10U);
}

TEST(SavedChanges, NeverHideAGap) {
  const auto start = [](const std::string& saved, raft::Index applied) {
    ChangeLog restored(applied, 1 << 20);
    RestoreChanges(saved, applied, restored);
    return restored.compacted_through();
  };
  ChangeLog log(0, 1 << 20);
  const std::string value(60 << 10, 'v');
  for (const raft::Index index : {1, 2, 2, 3}) log.Add({index, "k", value, std::nullopt});
  std::string saved = SaveChanges(log, 3, 128 << 10);
  EXPECT_EQ(start(saved, 3), 2U) << "only whole entries are saved";
  EXPECT_EQ(start(saved, 4), 4U) << "an earlier release has applied more";
  EXPECT_EQ(start(saved, 1), 1U) << "the flush did not finish";
  EXPECT_EQ(start(saved.substr(0, saved.size() / 2), 3), 3U);
  saved[100] ^= 1;
  EXPECT_EQ(start(saved, 3), 3U);
}

TEST(ChangeLog, IsReadWhileItGrows) {
  constexpr raft::Index kLast = 20'000;
  ChangeLog log(0, 64 << 20);
  std::atomic<raft::Index> applied{0};
  std::thread adds([&] {
    for (raft::Index index = 1; index <= kLast; ++index) {
      log.Add({index, "k" + std::to_string(index % 7), std::to_string(index), std::nullopt});
      applied.store(index, std::memory_order_release);
    }
  });
  raft::Index last = 0;
  while (last < kLast) {
    const raft::Index through = applied.load(std::memory_order_acquire);
    ASSERT_TRUE(log.ForEach(last, through, [&](const KeyChange& change) {
      EXPECT_EQ(change.index, last + 1);
      EXPECT_EQ(*change.value, std::to_string(change.index));
      last = change.index;
      return true;
    }));
    ASSERT_EQ(last, through);
  }
  adds.join();
}

}  // namespace
}  // namespace quorate::storage::watch_page_test
