// Pages of changes for keys that have history, from memory and from the history rows.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "storage/state/commands/features.h"
#include "storage/state/counting_state.h"
#include "storage/state/watch/saved_changes.h"
#include "storage/state/watch/watch_page.h"
#include "tests/support/parsed_pages.h"
#include "tests/unit/state/storage_command_test.h"

namespace quorate::storage::durable_page_test {
namespace {

using Lines = std::vector<std::string>;

std::string Describe(const std::string& value, const wire::RecordMeta& meta) {
  const std::string text = value.size() > 99 ? value[0] + std::to_string(value.size()) : value;
  return text + "@" + std::to_string(meta.mod_index()) + "/" + std::to_string(meta.create_index()) +
         "/v" + std::to_string(meta.version());
}

// Follows the protocol as a client does, and describes each change as "KEY OLD > NEW".
struct Watcher {
  raft::Index at = 0;
  std::string first = "h/";
  std::string last = "h0";
  bool allow_split = true;
  PageLimits limits{};
  Lines lines{};
  int pages = 0;
  SkippedChanges skip{};
  std::string previous{};
  Work work{};
  std::vector<std::uint32_t> positions{};  // of the partial pages

  WatchProgress Poll(const ChangeLog& log, const StateView& view) {
    ++pages;
    skip.entry = at + 1;
    wire::WatchPage page;
    const WatchedRange range{first, last, true, skip, allow_split};
    const WatchProgress progress =
        FillDurablePage(log, CountingState(view, work), range, at, view.at().index, page, limits)
            .value();
    if (progress.compacted_through != 0) return progress;
    EXPECT_LT(page.ByteSizeLong(), wire::kMaxClientFrameBytes - wire::kMaxHeaderBytes);
    for (const wire::WatchPage::Change& change : page.changes()) Take(change);
    skip.position = progress.position;
    if (page.partial()) positions.push_back(progress.position);
    if (!page.partial()) skip = {};
    at = progress.next;
    return progress;
  }

  void Take(const wire::WatchPage::Change& change) {
    if (change.has_previous()) {
      EXPECT_FALSE(skip.has_previous) << "the previous value is sent twice";
      previous = Describe(change.previous(), change.previous_record());
    }
    skip.has_previous = change.previous_only();
    if (change.previous_only()) return;
    ++skip.count;
    lines.push_back(change.key() + " " + std::exchange(previous, {}) + " > " +
                    (change.deleted() ? "" : Describe(change.value(), change.record())));
  }
};

class DurablePage : public CommandTest {
 protected:
  enum class Source : std::uint8_t { kMemory, kRows, kAlternating };

  void SetUp() override {
    CommandTest::SetUp();
    SetFeatureVersion(feature::kHistory);
    ASSERT_EQ(Do(PutCommand("h/old", "0")), 2U);
    wire::Command enable;
    enable.mutable_change_history()->set_enable("h/");
    ASSERT_EQ(Do(enable), 3U);
  }

  raft::Index Do(const wire::Command& command) {
    const Applied applied = Apply(command);
    EXPECT_EQ(applied.outcome, Outcome::kDone);
    return applied.index;
  }
  raft::Index PutAll(const Lines& keys, const std::string& value) {
    wire::Command command;
    for (const std::string& key : keys) {
      wire::RangePut& put = *command.mutable_range_transaction()->add_then()->mutable_put();
      put.set_key(key);
      put.set_value(value);
    }
    return Do(command);
  }
  raft::Index DeleteAll(const std::string& first, const std::string& last) {
    wire::Command command;
    wire::KeyRange& range =
        *command.mutable_range_transaction()->add_then()->mutable_delete_()->mutable_range();
    range.set_first(first);
    range.set_last(last);
    return Do(command);
  }

  // Polls a node that has forgotten all changes.
  WatchProgress PollRows(Watcher& watcher) {
    return watcher.Poll(ChangeLog(db_->applied().index, 0), *db_->View());
  }
  Watcher CatchUp(Watcher watcher, Source source) {
    while (watcher.at < db_->applied().index && watcher.pages < 10'000) {
      const bool rows =
          source == Source::kRows || (source == Source::kAlternating && watcher.pages % 3 != 0);
      const WatchProgress progress =
          rows ? PollRows(watcher) : watcher.Poll(db_->changes(), *db_->View());
      EXPECT_EQ(progress.compacted_through, 0U);
      if (progress.compacted_through != 0) break;
    }
    return watcher;
  }
};

TEST_F(DurablePage, ChangesCarryBothRecords) {
  Do(PutCommand("h/old", "1"));
  Do(PutCommand("outside", "1"));
  PutAll({"h/b", "h/a"}, "");
  DeleteAll("h/a", "h/z");
  Do(PutCommand("h/a", "2"));
  const Lines expected{"h/old 0@2/2/v1 > 1@4/2/v2",
                       "h/b  > @6/6/v1",
                       "h/a  > @6/6/v1",
                       "h/a @6/6/v1 > ",
                       "h/b @6/6/v1 > ",
                       "h/old 1@4/2/v2 > ",
                       "h/a  > 2@8/8/v1"};
  EXPECT_EQ(CatchUp({.at = 3}, Source::kRows).lines, expected);
  EXPECT_EQ(CatchUp({.at = 3}, Source::kMemory).lines, expected);
  Restart();
  ASSERT_LE(db_->changes().compacted_through(), 3U);
  EXPECT_EQ(CatchUp({.at = 3}, Source::kMemory).lines, expected);
}

TEST_F(DurablePage, AnySourcesAndLimitsGiveTheSameChanges) {
  std::mt19937 random(1);
  const auto key = [&] { return "h/" + std::to_string(random() % 10); };
  for (int i = 0; i < 60; ++i) {
    const std::string some = key();
    PutAll({some + "c", "outside", key(), some + "a"}, std::string(random() % 90, 'v'));
    if (i % 4 == 3) DeleteAll(key(), "p");
  }
  for (const Watcher& plain : {Watcher{.at = 3}, Watcher{3, "h/3", "h/7"}}) {
    const Lines expected = CatchUp(plain, Source::kMemory).lines;
    ASSERT_GT(expected.size(), 60U);
    for (const PageLimits& limits : {PageLimits{0, 0, 0, 0}, PageLimits{.entry_bytes = 250},
                                     PageLimits{400, 600, 5}, PageLimits{.read_bytes = 40 << 10}}) {
      Watcher limited = plain;
      limited.limits = limits;
      for (const Source source : {Source::kMemory, Source::kRows, Source::kAlternating}) {
        EXPECT_EQ(CatchUp(limited, source).lines, expected);
      }
    }
  }
}

TEST_F(DurablePage, TheLargestValuesArriveInTwoParts) {
  constexpr std::size_t kSize = wire::kMaxStoredValueBytes - 64;
  const std::string a = "a" + std::to_string(kSize) + "@4/4/v1";
  const std::string b = "b" + std::to_string(kSize) + "@5/4/v2";
  PutAll({"h/k"}, std::string(kSize, 'a'));
  PutAll({"h/k"}, std::string(kSize, 'b'));
  Do(DeleteCommand("h/k"));
  const Lines split{"h/k  > " + a, "h/k " + a + " > " + b, "h/k " + b + " > "};
  const Lines unsplit{"h/k  > " + a, "h/k  > " + b, "h/k " + b + " > "};
  for (const Source source : {Source::kMemory, Source::kRows}) {
    EXPECT_EQ(CatchUp({.at = 3}, source).lines, split);
    EXPECT_EQ(CatchUp({.at = 3, .allow_split = false}, source).lines, unsplit);
  }
  wire::WatchPage page;
  EXPECT_EQ(FillPage(db_->changes(), {"h/", "h0", true}, 4, 5, page).next, 5U);
  EXPECT_EQ(page.changes_size(), 1) << "a client without partial pages gets the value";
}

TEST_F(DurablePage, ALargeEntryContinuesAtItsPositionWithoutCounting) {
  Lines keys;
  for (int i = 1000; i < 2500; ++i) keys.push_back("h/" + std::to_string(i));
  PutAll(keys, "v");
  Watcher watcher{.at = 3, .first = "h/1100"};
  const WatchProgress first = PollRows(watcher);
  EXPECT_EQ(watcher.lines.size(), 512U);
  EXPECT_EQ(first.position, 612U);
  watcher.skip.count = 0;  // a node that counted would repeat changes
  watcher = CatchUp(watcher, Source::kRows);
  EXPECT_EQ(watcher.lines.size(), 1400U);
  EXPECT_EQ(watcher.pages, 3);
}

TEST_F(DurablePage, ANarrowWatchAdvancesInBoundedPages) {
  for (int i = 0; i < 30; ++i) Do(PutCommand("h/busy", "v"));
  Do(PutCommand("h/quiet", "v"));
  Watcher watcher{.at = 3, .first = "h/q", .limits = {.scanned_changes = 10}};
  EXPECT_EQ(PollRows(watcher).next, 13U);
  EXPECT_EQ(CatchUp(watcher, Source::kRows).lines, Lines{"h/quiet  > v@34/34/v1"});
}

TEST_F(DurablePage, AQuietWatchDoesNotReadTheChangesOfOtherKeys) {
  Lines busy;
  for (int i = 0; i < 100; ++i) busy.push_back("h/" + std::to_string(i) + "/busy");
  for (int round = 0; round < 50; ++round) PutAll(busy, "v");
  PutAll({"h/5/quiet/b", "h/5/busy", "h/5/quiet/a"}, "v");
  const Watcher key = CatchUp({3, "h/5/quiet/a", std::string("h/5/quiet/a") + '\0'}, Source::kRows);
  EXPECT_EQ(key.lines, Lines{"h/5/quiet/a  > v@54/54/v1"});
  EXPECT_LT(key.work.rows_read, 60U);
  const Watcher prefix = CatchUp({3, "h/5/quiet/", "h/5/quiet0"}, Source::kRows);
  EXPECT_EQ(prefix.lines, (Lines{"h/5/quiet/b  > v@54/54/v1", "h/5/quiet/a  > v@54/54/v1"}));
  EXPECT_LT(prefix.work.rows_read, 60U);
}

TEST_F(DurablePage, ANarrowWatchFindsItsPartOfALargeDelete) {
  Lines keys;
  for (int i = 1000; i < 4000; ++i) keys.push_back("h/" + std::to_string(i));
  const raft::Index before = PutAll(keys, "v");
  DeleteAll("h/", "h0");
  const Watcher watcher = CatchUp({before, "h/3500", "h/3503"}, Source::kRows);
  EXPECT_EQ(watcher.lines,
            (Lines{"h/3500 v@4/4/v1 > ", "h/3501 v@4/4/v1 > ", "h/3502 v@4/4/v1 > "}));
  EXPECT_LT(watcher.work.rows_read, 250U);
}

// Entries are sorted, shuffled or sorted in two halves, and one key has more versions than a search
// returns.
TEST_F(DurablePage, ASearchByKeyGivesTheChangesAndPositionsOfAScan) {
  std::mt19937 random(1);
  Lines keys;
  for (int i = 100; i < 500; ++i) keys.push_back("h/" + std::to_string(i));
  PutAll(keys, std::string(60, 'a'));
  std::rotate(keys.begin(), keys.begin() + 205, keys.end());
  PutAll(keys, std::string(60, 'b'));
  std::shuffle(keys.begin(), keys.end(), random);
  PutAll(keys, std::string(60, 'c'));
  DeleteAll("h/", "h0");
  Lines others(keys.begin(), keys.begin() + 9);
  for (std::string& key : others) key.insert(2, "other");
  others.emplace_back("h/305");
  for (int i = 0; i < 520; ++i) PutAll(others, "d");
  for (const Watcher& plain : {Watcher{3, "h/305", "h/306"}, Watcher{3, "h/30", "h/31"},
                               Watcher{3, "h/42", "h/43"}, Watcher{3, "h/1", "h/2"}}) {
    for (const std::size_t entry_bytes : {PageLimits().entry_bytes, std::size_t{200}}) {
      Watcher scanning = plain;
      scanning.limits = {.entry_bytes = entry_bytes, .scanned_before_search = SIZE_MAX};
      Watcher searching = plain;
      searching.limits = {.entry_bytes = entry_bytes, .scanned_before_search = 1};
      scanning = CatchUp(scanning, Source::kRows);
      searching = CatchUp(searching, Source::kRows);
      EXPECT_EQ(searching.lines, scanning.lines) << plain.first;
      EXPECT_EQ(searching.positions, scanning.positions) << plain.first;
    }
  }
}

TEST_F(DurablePage, CompactedOnlyIfNeitherSourceHasTheChanges) {
  for (const char* value : {"4", "5", "6"}) Do(PutCommand("h/k", value));
  wire::Command command;
  command.mutable_compact_history()->set_index(5);
  Do(command);
  command.mutable_maintain_history();
  const raft::Index applied = Do(command);
  EXPECT_EQ(CatchUp({.at = 4}, Source::kRows).lines.size(), 2U) << "changes at the floor remain";
  EXPECT_EQ(CatchUp({.at = 3}, Source::kMemory).lines.size(), 3U);
  Watcher below{.at = 3};
  EXPECT_EQ(PollRows(below).compacted_through, 5U);
  EXPECT_TRUE(PollRows(below).below_floor);
  Watcher wider{.at = 5, .last = "i"};
  EXPECT_EQ(PollRows(wider).compacted_through, applied);
  EXPECT_FALSE(PollRows(wider).below_floor);

  command.mutable_change_history()->set_disable(true);
  Watcher after_off{.at = Do(command)};
  Do(PutCommand("h/k", "unrecorded"));
  EXPECT_NE(PollRows(after_off).compacted_through, 0U);
  command.mutable_change_history()->set_enable("h/");
  const raft::Index floor = Do(command);
  EXPECT_EQ(PollRows(after_off).compacted_through, floor);
}

TEST_F(DurablePage, NoWatchContinuesIntoANewIncarnation) {
  const raft::Index last = Do(PutCommand("h/k", "1"));
  const raft::Entry first{4, 1000, raft::EntryKind::kCommand,
                          Bytes::Copy(PutCommand("h/k", "2").SerializeAsString())};
  ASSERT_TRUE(db_->Apply({&first, 1}));
  for (const raft::Index from : {last - 1, last, last + 7}) {
    Watcher watcher{.at = from};
    EXPECT_EQ(watcher.Poll(db_->changes(), *db_->View()).compacted_through, 1000U);
  }
}

TEST(SavedChanges, KeepTheMetadata) {
  const RecordMeta record{11, 3, 9, ~std::uint64_t{0}};
  ChangeLog log(10, 1 << 20);
  log.Add({11, "a", "1", std::nullopt, record});
  log.Add({11, "plain", "1", std::nullopt});
  log.Add({12, "a", std::nullopt, "1", std::nullopt, record});
  ChangeLog restored(12, 1 << 20);
  RestoreChanges(SaveChanges(log, 12, 1 << 20), 12, restored);
  std::vector<std::optional<RecordMeta>> records;
  ASSERT_TRUE(restored.ForEach(10, 12, [&](const KeyChange& change) {
    records.insert(records.end(), {change.record, change.previous_record});
    return true;
  }));
  EXPECT_EQ(records, (decltype(records){record, {}, {}, {}, {}, record}));
}

}  // namespace
}  // namespace quorate::storage::durable_page_test
