// Matching changed keys with waiting watches. With many of them, each step does limited work.
#include "src/server/watch/watch_set.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "base/range_index.h"
#include "src/server/watch/watch_schedule.h"

namespace quorate::server::watch_set_test {
namespace {

using storage::ChangeLog;

constexpr std::size_t kLogBytes = 16 << 20;

struct SilentClient final : Client {
  void Close(const wire::Error& /*why*/) override {}
};

Watch WatchOf(const std::string& first, const std::string& last, raft::Index from = 0) {
  Watch watch;
  watch.first = first;
  watch.last = last;
  watch.from = from;
  return watch;
}

void Put(ChangeLog& log, raft::Index index, std::string_view key) {
  log.BeginEntry(index);
  log.Add({index, key, "value", std::nullopt});
}

void Add(WatchSet& watches, const std::string& first, const std::string& last,
         std::int64_t deadline = 1'000) {
  Watch watch;
  watch.first = first;
  watch.last = last;
  watch.request.deadline = raft::Time(deadline);
  watches.Add(std::move(watch));
}

std::vector<std::string> Taken(WatchSet& watches, std::string_view key) {
  std::vector<Watch> found;
  watches.Take(key, found);
  std::vector<std::string> names;
  names.reserve(found.size());
  for (const Watch& watch : found) names.push_back(watch.first + "-" + watch.last);
  std::sort(names.begin(), names.end());
  return names;
}

using Names = std::vector<std::string>;

TEST(WatchSet, FindsKeysPrefixesAndRanges) {
  WatchSet watches;
  const auto add_all = [&] {
    Add(watches, "", "");                                // everything
    Add(watches, "user/", "user0");                      // a prefix
    Add(watches, "user/7", std::string("user/7\0", 7));  // a key
    Add(watches, "a", "v");                              // a range
  };
  add_all();
  EXPECT_EQ(Taken(watches, "user/7"),
            (Names{"-", "a-v", "user/-user0", std::string("user/7-user/7\0", 14)}));
  EXPECT_TRUE(watches.empty());
  add_all();
  EXPECT_EQ(Taken(watches, "user/70"), (Names{"-", "a-v", "user/-user0"}));
  EXPECT_EQ(watches.size(), 1U);
  EXPECT_EQ(Taken(watches, "user"), Names{});
  EXPECT_EQ(Taken(watches, "z"), Names{});
}

TEST(WatchSet, AreGoneOnceTheirTimeIsUp) {
  WatchSet watches;
  EXPECT_EQ(watches.NextDeadline(), raft::Time::max());
  Add(watches, "a", "b", 300);
  Add(watches, "a", "b", 100);
  Add(watches, "c", "x", 200);
  EXPECT_EQ(watches.NextDeadline(), raft::Time(100));
  std::vector<Watch> late;
  watches.TakeExpired(raft::Time(200), late);
  EXPECT_EQ(late.size(), 2U);
  EXPECT_EQ(watches.size(), 1U);
  EXPECT_EQ(Taken(watches, "a1"), Names{"a-b"});
  EXPECT_EQ(watches.NextDeadline(), raft::Time::max());
}

TEST(RangeIndex, AgreesWithALinearSearch) {
  std::mt19937 random(1);
  const auto text = [&] { return std::to_string(random() % 3000); };
  std::map<RangeIndex::Id, std::pair<std::string, std::string>> ranges;
  RangeIndex index;
  for (RangeIndex::Id id = 1; id <= 5'000; ++id) {
    const std::string first = random() % 100 == 0 ? "" : text();
    const std::string last = random() % 50 == 0 ? "" : first + text();
    const auto& added = ranges[id] = {first, last};
    index.Insert(id, added.first, added.second);
    if (id % 4 != 0) continue;
    const std::string key = text();
    const auto contains = [&](const auto& range) {
      return range.second.first <= key &&
             (range.second.second.empty() || key < range.second.second);
    };
    while (const auto found = index.Find(key)) {
      ASSERT_TRUE(contains(*ranges.find(*found)));
      index.Erase(*found, ranges.at(*found).first);
      ranges.erase(*found);
    }
    ASSERT_TRUE(std::ranges::none_of(ranges, contains)) << key;
  }
  EXPECT_GT(ranges.size(), 100U);
}

TEST(WatchLimits, AMatchExaminesALimitedNumberOfChanges) {
  ChangeLog log(0, kLogBytes);
  const raft::Index last = WatchSet::kMaxChanges + 10;
  for (raft::Index index = 1; index <= last; ++index) Put(log, index, index == last ? "b" : "x");
  WatchSet watches;
  watches.Add(WatchOf("a", "c"));
  std::vector<Watch> found;
  EXPECT_FALSE(watches.Match(log, last, found));
  EXPECT_EQ(watches.matched(), WatchSet::kMaxChanges);
  EXPECT_TRUE(watches.Match(log, last, found));
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].from, last - 1);
}

// Each watch returns as soon as it is answered, as those of real clients do.
TEST(WatchLimits, OverlappingWatchesAreWokenInPortionsAndOnlyOnce) {
  constexpr std::size_t kCount = 3 * WatchSet::kMaxTaken;
  ChangeLog log(0, kLogBytes);
  WatchSet watches;
  for (std::size_t i = 0; i < kCount; ++i) watches.Add(WatchOf("a" + std::to_string(i), "z"));
  for (raft::Index index = 1; index <= 2; ++index) {
    Put(log, index, "k");
    std::size_t woken = 0;
    for (bool done = false; !done && woken <= kCount;) {
      std::vector<Watch> found;
      done = watches.Match(log, index, found);
      EXPECT_LE(found.size(), WatchSet::kMaxTaken);
      woken += found.size();
      for (const Watch& watch : found) {
        EXPECT_EQ(watch.from, index - 1);
        watches.Add(WatchOf(watch.first, watch.last, index));
      }
    }
    EXPECT_EQ(woken, kCount);
  }
}

TEST(WatchLimits, WatchesFromBeforeARestoreAreTakenWithTheirOldIndex) {
  ChangeLog log(10, kLogBytes);
  WatchSet watches;
  watches.Add(WatchOf("a", "b", 10));
  watches.Add(WatchOf("a", "b", 500));
  watches.Add(WatchOf("a", "b", 1001));
  Put(log, 1001, "x");
  EXPECT_EQ(log.compacted_through(), 1000U);
  Put(log, 1002, "x");
  EXPECT_EQ(log.compacted_through(), 1000U);
  std::vector<Watch> found;
  EXPECT_TRUE(watches.Match(log, 1002, found));
  ASSERT_EQ(found.size(), 2U);
  for (const Watch& watch : found) EXPECT_LE(watch.from, 500U);
}

TEST(WatchLimits, WatchesAreTakenInPortionsWhenTheirIndexIsApplied) {
  ChangeLog log(0, kLogBytes);
  WatchSet watches;
  for (std::size_t i = 0; i <= WatchSet::kMaxTaken; ++i) {
    Watch watch = WatchOf("a", "b");
    watch.answer_at = 2;
    watches.Add(std::move(watch));
  }
  std::vector<Watch> found;
  EXPECT_TRUE(watches.Match(log, 1, found));
  EXPECT_TRUE(found.empty());
  EXPECT_FALSE(watches.Match(log, 2, found));
  EXPECT_LT(watches.matched(), 2U) << "the handler must call it again";
  found.clear();
  EXPECT_TRUE(watches.Match(log, 2, found));
  EXPECT_TRUE(watches.empty());
}

TEST(WatchQueue, ConnectionsTakeTurns) {
  const auto many = std::make_shared<SilentClient>();
  const auto few = std::make_shared<SilentClient>();
  WatchQueue queue;
  for (const auto& client : {many, many, many, few}) {
    Watch watch;
    watch.request.client = client;
    queue.Push(std::move(watch));
  }
  for (const auto& client : {many, few, many, many}) EXPECT_EQ(queue.Pop().request.client, client);
  EXPECT_TRUE(queue.empty());
}

TEST(WatchQueue, ASmallPageDoesNotWaitForEveryOtherConnection) {
  WatchQueue queue;
  for (int connection = 0; connection <= 48; ++connection) {
    Watch watch;
    watch.request.client = std::make_shared<SilentClient>();
    watch.request.client->has_small_watch_pages = connection == 48;
    queue.Push(std::move(watch));
  }
  queue.Pop();
  EXPECT_TRUE(queue.Pop().request.client->has_small_watch_pages);
}

TEST(WatchQueue, UsersTakeTurnsHoweverManyConnectionsTheyHave) {
  const auto pool = std::make_shared<memory::Pool>(1 << 20);
  WatchQueue queue;
  for (const char* user : {"many", "many", "many", "few"}) {
    Watch watch;
    watch.request.client = std::make_shared<SilentClient>();
    watch.request.client->user = user;
    watch.request.client->memory = std::make_shared<memory::Account>(pool, memory::Port::kNative);
    watch.request.client->memory->SetUser(user);
    queue.Push(std::move(watch));
  }
  for (const char* user : {"many", "few", "many", "many"})
    EXPECT_EQ(queue.Pop().request.client->user, user);
}

TEST(WatchQueue, OnlyAMembersPortGetsATurnForEachCaller) {
  for (const bool is_port : {false, true}) {
    const auto gateway = std::make_shared<SilentClient>();
    const auto other = std::make_shared<SilentClient>();
    gateway->is_gateway = true;
    gateway->memory = std::make_shared<memory::Account>(std::make_shared<memory::Pool>(1 << 20),
                                                        memory::Port::kNative);
    if (is_port) gateway->memory->MarkAsGateway();
    WatchQueue queue;
    for (std::uint64_t caller = 0; caller <= 10; ++caller) {
      Watch watch;
      watch.request.client = caller < 10 ? gateway : other;
      watch.request.caller = caller;
      queue.Push(std::move(watch));
    }
    int earlier = 0;
    while (queue.Pop().request.client != other) ++earlier;
    EXPECT_EQ(earlier, is_port ? 10 : 1);
  }
}

TEST(WatchBudget, AnEndlessBacklogGetsAboutAFifthOfTheTime) {
  WatchBudget budget;
  const raft::Time start = std::chrono::hours(1);
  raft::Duration used{0};
  for (raft::Time now = start; now < start + std::chrono::seconds(10); now = budget.next_batch()) {
    budget.OnBatch(now + WatchBudget::kBatchDuration, WatchBudget::kBatchDuration,
                   /*finished=*/false);
    used += WatchBudget::kBatchDuration;
  }
  EXPECT_NEAR(std::chrono::duration<double>(used).count(), 2, 0.2);
}

TEST(WatchBudget, OneSlowBatchCausesNoLongPause) {
  WatchBudget budget;
  const raft::Time now = std::chrono::hours(1);
  budget.OnBatch(now, std::chrono::milliseconds(300), /*finished=*/true);
  EXPECT_GT(budget.next_batch(), now);
  EXPECT_LT(budget.next_batch(), now + std::chrono::milliseconds(100));
}

TEST(WatchBudget, LongDirectRepliesDoNotFollowEachOther) {
  constexpr raft::Duration kLong{30'000};
  WatchBudget budget;
  ASSERT_TRUE(budget.MayReplyDirectly(raft::Time(0)));
  budget.OnDirectReply(kLong);
  EXPECT_FALSE(budget.MayReplyDirectly(kLong));
  EXPECT_FALSE(budget.MayReplyDirectly(4 * kLong));
  EXPECT_TRUE(budget.MayReplyDirectly(6 * kLong));
}

TEST(WatchBudget, DirectAnswersPauseUntilTheNextWindow) {
  WatchBudget budget;
  const raft::Time now = std::chrono::hours(1);
  EXPECT_TRUE(budget.MayReplyDirectly(now));
  budget.OnDirectReply(std::chrono::milliseconds(5));
  EXPECT_FALSE(budget.MayReplyDirectly(now + std::chrono::milliseconds(5)));
  EXPECT_TRUE(budget.MayReplyDirectly(now + std::chrono::milliseconds(10)));
}

}  // namespace
}  // namespace quorate::server::watch_set_test
