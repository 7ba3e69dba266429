// The translation of KV requests, without a cluster.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "client/proto/limits.h"
#include "src/etcd_api/kv/compaction.h"
#include "src/etcd_api/kv/comparison.h"
#include "src/etcd_api/kv/count_cache.h"
#include "src/etcd_api/kv/list_memory.h"
#include "src/etcd_api/kv/prefetched_keys.h"
#include "src/etcd_api/kv/query.h"
#include "src/etcd_api/kv/selection.h"
#include "src/etcd_api/kv/validation.h"
#include "src/etcd_api/kv/write_plan.h"

namespace quorate::etcd_api::kv::kv_test {
namespace {

const KeySpace kKeys("p/");

template <typename Request>
Request& SetRange(Request& request, const std::string& key, const std::string& range_end) {
  request.set_key(key);
  request.set_range_end(range_end);
  return request;
}

std::string Describe(const std::vector<Part>& parts) {
  std::string text;
  for (const Part& part : parts) {
    text += part.keys.first + ".." + part.keys.last.value_or("") + "@" +
            std::to_string(part.revision) + " ";
  }
  std::erase(text, '\0');
  return text;
}

TEST(KvSelection, LongBoundsSelectTheSameKeys) {
  const std::string longest(wire::kMaxKeyBytes - 2, 'k');
  EXPECT_TRUE(SelectsNothing(Select(kKeys, longest + "k", "")));
  EXPECT_TRUE(SelectsNothing(Select(kKeys, longest + "a", longest + "b")));
  EXPECT_TRUE(SelectsNothing(Select(kKeys, "b", "a")));
  EXPECT_TRUE(Contains(Select(kKeys, "a", longest + "k"), "p/" + longest));
  EXPECT_FALSE(Contains(Select(kKeys, longest + "k", "l"), "p/" + longest));
  const std::string highest(wire::kMaxKeyBytes, '\xff');
  EXPECT_EQ(BoundAfter(highest), "");
  EXPECT_TRUE(SelectsNothing(Select(KeySpace(""), highest + "x", std::string(1, '\0'))));
}

TEST(KvValidation, RejectsUnknownSortTargetsAndTooManyParts) {
  pb::RangeRequest range;
  SetRange(range, "a", "").set_sort_target(static_cast<pb::SortTarget::Value>(9));
  EXPECT_EQ(Validate(range).error().message, "etcdserver: invalid sort option");
  pb::TxnRequest txn;
  for (int i = 0; i < 64; ++i) {
    pb::TxnRequest& nested = *txn.add_success()->mutable_request_txn();
    for (int j = 0; j < 63; ++j) nested.add_compare()->set_key("a");
  }
  EXPECT_TRUE(Validate(txn, 128));
  txn.add_compare()->set_key("a");
  EXPECT_FALSE(Validate(txn, 128));
}

TEST(KvComparison, LeaseIdsAreSigned) {
  pb::Compare compare;
  compare.set_key("a");
  compare.set_target(pb::LEASE);
  compare.set_result(pb::GREATER);
  compare.set_lease(0);
  EXPECT_FALSE(HoldsFor(compare, {.lease = std::numeric_limits<std::uint64_t>::max()}));
  std::vector<RangeCompare> native;
  AppendNative(compare, kKeys, native);
  ASSERT_EQ(native.size(), 2U);
  EXPECT_EQ(native[0].relation, Relation::kLess);
  EXPECT_EQ(native[0].number, std::uint64_t{1} << 63);
}

TEST(KvCollector, HoldsOnlyTheLimitWhileItSorts) {
  const Query query{.read = {.limit = 2, .sort_by = SortBy::kRevision, .descending = true}};
  Collector collector(query);
  for (std::uint64_t i = 100; i < 200; ++i) {
    collector.Add({.key = std::to_string(i), .revision = i % 50});
    EXPECT_LE(collector.bytes(), 2 * (3 + Collector::kRecordOverhead));
  }
  const RangeResult result = std::move(collector).Finish();
  ASSERT_EQ(result.items.size(), 2U);
  EXPECT_EQ(result.items[0].key + result.items[1].key, "149199");
  EXPECT_EQ(result.count, 100U);
  EXPECT_TRUE(result.more);
}

TEST(KvWritePlan, ADeferredReadSeesOnlyTheWritesBeforeIt) {
  pb::TxnRequest txn;
  txn.add_success()->mutable_request_put()->set_key("e");
  SetRange(*txn.add_success()->mutable_request_delete_range(), "b", "d").set_prev_kv(true);
  SetRange(*txn.add_success()->mutable_request_range(), "a", "z");
  txn.add_success()->mutable_request_put()->set_key("f");
  const RangeTransaction native = ToNative(txn, kKeys, Defer::kEverything);
  EXPECT_FALSE(std::get<RangeDelete>(native.then[1]).return_previous);
  EXPECT_TRUE(std::get<RangeRead>(native.then[2]).count_only);

  const TxnOutcome outcome(txn, kKeys, Defer::kEverything,
                           {.succeeded = true,
                            .results = std::vector<RangeResult>(4, {.count = 1}),
                            .write = {.revision = 9}});
  ASSERT_EQ(outcome.deferred().size(), 2U);
  EXPECT_EQ(Describe(outcome.PartsOf(outcome.deferred()[0])), "p/b..p/d@8 ");
  EXPECT_EQ(Describe(outcome.PartsOf(outcome.deferred()[1])),
            "p/a..p/b@8 p/d..p/e@8 p/e..@9 p/e..p/z@8 ");
}

// Does what memory::Acquire() does in one pass.
bool TryRestart(ListMemory& list, std::size_t bytes, bool may_grow = true) {
  const memory::Need need = list.NeedToRestart(bytes, may_grow);
  memory::Charge charge(need.account);
  if (!need.is_ready() || !charge.TryReserve(need.bytes)) return false;
  list.Restart(std::move(charge));
  return true;
}

TEST(KvListMemory, LargeResponsesStartAgainOneAtATime) {
  constexpr std::size_t kMiB = 1 << 20;
  const auto pool = std::make_shared<memory::Pool>(64 * kMiB);
  const auto account = [&] { return std::make_shared<memory::Account>(pool, memory::Port::kEtcd); };
  ListMemory::Shared shared;
  ListMemory first(account(), shared);
  ListMemory second(account(), shared);
  ListMemory small(account(), shared);
  EXPECT_TRUE(first.TryResize(36 * kMiB));
  EXPECT_FALSE(first.TryResize(40 * kMiB));
  EXPECT_FALSE(TryRestart(second, 16 * kMiB));
  first.Settle(0);
  EXPECT_TRUE(TryRestart(second, 16 * kMiB));
  EXPECT_TRUE(second.TryResize(kMiB));
  EXPECT_EQ(pool->used(), 16 * kMiB);
  EXPECT_FALSE(TryRestart(first, 6 * kMiB));
  EXPECT_TRUE(TryRestart(small, kMiB));
  second.Settle(kMiB);
  EXPECT_TRUE(TryRestart(first, 6 * kMiB));
}

TEST(KvListMemory, OnlyOneOfTwoThreadsOwnsARestartThatBothFoundFree) {
  constexpr std::size_t kMiB = 1 << 20;
  const auto pool = std::make_shared<memory::Pool>(64 * kMiB);
  const auto account = [&] { return std::make_shared<memory::Account>(pool, memory::Port::kEtcd); };
  ListMemory::Shared shared;
  ListMemory first(account(), shared);
  ListMemory second(account(), shared);
  const memory::Need need = second.NeedToRestart(6 * kMiB);
  EXPECT_TRUE(need.is_ready());
  EXPECT_TRUE(TryRestart(first, 6 * kMiB));
  second.Restart(memory::Charge(need.account, need.bytes));
  second.Settle(0);
  EXPECT_FALSE(TryRestart(second, 6 * kMiB));
  first.Settle(0);
  EXPECT_TRUE(TryRestart(second, 6 * kMiB));
}

TEST(KvListMemory, TheLargestResponseCanStartAgainBelowTheThreshold) {
  constexpr std::size_t kMiB = 1 << 20;
  const auto pool = std::make_shared<memory::Pool>(64 * kMiB);
  const auto account = [&] { return std::make_shared<memory::Account>(pool, memory::Port::kEtcd); };
  for (const std::size_t earlier_results : {0 * kMiB, 16 * kMiB, 31 * kMiB}) {
    ListMemory::Shared shared;
    ListMemory list(account(), shared);
    ASSERT_TRUE(list.TryResize(earlier_results));
    memory::Charge others(account(), 12 * kMiB);
    EXPECT_FALSE(TryRestart(list, 32 * kMiB));
    others.Resize(kMiB);
    EXPECT_TRUE(TryRestart(list, 32 * kMiB));
  }
}

TEST(KvListMemory, ASingleRecordReservesOnlyItsOwnSize) {
  const auto pool = std::make_shared<memory::Pool>(64 << 20);
  ListMemory::Shared shared;
  ListMemory record(std::make_shared<memory::Account>(pool, memory::Port::kEtcd), shared);
  EXPECT_TRUE(TryRestart(record, 4'096, /*may_grow=*/false));
  EXPECT_EQ(pool->used(), 4'096U);
}

TEST(KvListMemory, ManyResponsesLeaveRoomForTheirPages) {
  constexpr std::size_t kMiB = 1 << 20;
  const auto pool = std::make_shared<memory::Pool>(64 * kMiB);
  ListMemory::Shared shared;
  std::vector<std::unique_ptr<ListMemory>> lists;
  for (int i = 0; i < 64; ++i) {
    lists.push_back(std::make_unique<ListMemory>(
        std::make_shared<memory::Account>(pool, memory::Port::kEtcd), shared));
    EXPECT_EQ(lists.back()->TryResize(kMiB), i < 16) << i;
  }
  EXPECT_FALSE(TryRestart(*lists.back(), kMiB));
  EXPECT_TRUE(lists.back()->TryResize(1000));
  lists.erase(lists.begin(), lists.begin() + 2);
  EXPECT_TRUE(TryRestart(*lists.back(), kMiB));
  lists.clear();
  EXPECT_EQ(shared.modest_bytes + shared.large_bytes, 0U);
}

TEST(KvListMemory, LargeResponsesLeaveRoomForModestOnes) {
  constexpr std::size_t kMiB = 1 << 20;
  const auto pool = std::make_shared<memory::Pool>(64 * kMiB);
  const auto account = [&] { return std::make_shared<memory::Account>(pool, memory::Port::kEtcd); };
  ListMemory::Shared shared;
  ListMemory large(account(), shared);
  ListMemory growing(account(), shared);
  ASSERT_TRUE(TryRestart(large, 8 * kMiB) && large.TryResize(33 * kMiB));
  EXPECT_TRUE(growing.TryResize(5 * kMiB));
  EXPECT_FALSE(growing.TryResize(6 * kMiB));
}

TEST(KvCollector, SortsAndReleasesItsRecordsInSteps) {
  const Query query{.read = {.descending = true}};
  Collector collector(query);
  for (char key = 'a'; key <= 'j'; ++key) collector.Add({.key = std::string(1, key)});
  EXPECT_FALSE(collector.Sort(6));
  EXPECT_TRUE(collector.Sort(6));
  std::string keys;
  while (collector.bytes() > 0) {
    for (const Item& item : collector.Take(4 * Collector::kRecordOverhead)) keys += item.key;
    keys += ' ';
  }
  EXPECT_EQ(keys, "jihg fedc ba ");
}

TEST(KvCollector, AShortenedResultIsTheStartOfTheFullOne) {
  const Query query{.read = {.limit = 100, .sort_by = SortBy::kValue}};
  Collector collector(query, 3 * (Collector::kRecordOverhead + 2));
  // The second record is dropped for its size, so the smaller and later ones must not follow.
  char key = 'a';
  for (const std::string& value : {std::string("2"), std::string(300, '3'), std::string("4"),
                                   std::string("1"), std::string("5")}) {
    collector.Add({.key = std::string(1, key++), .value = value});
  }
  const RangeResult result = std::move(collector).Finish();
  ASSERT_EQ(result.items.size(), 1U);
  EXPECT_EQ(result.items.front().value, "1");
  EXPECT_EQ(result.count, 5U);
  EXPECT_TRUE(result.more);
}

TEST(KvCountCache, FindsTheLongestTailAndForgetsTheOldest) {
  CountCache counts;
  counts.Add(7, {"b", "z"}, 20);
  counts.Add(7, {"d", "z"}, 10);
  EXPECT_EQ(counts.FindTail(7, {"b", "z"}).value_or(CountCache::Tail()).count, 20U);
  EXPECT_EQ(counts.FindTail(7, {"c", "z"}).value_or(CountCache::Tail()).first, "d");
  EXPECT_FALSE(counts.FindTail(7, {"e", "z"}));
  EXPECT_FALSE(counts.FindTail(7, {"a", "y"}));
  EXPECT_FALSE(counts.FindTail(6, {"a", "z"}));
  const std::string bound(wire::kMaxKeyBytes, 'a');
  for (std::uint64_t i = 0; i < CountCache::kMaxBytes / bound.size(); ++i) {
    counts.Add(8 + i, {bound, "z"}, 1);
  }
  EXPECT_FALSE(counts.FindTail(7, {"b", "z"}));
}

TEST(KvCompaction, AcceptsTheFloorOnlyIfItIsCurrent) {
  EXPECT_TRUE(ValidateCompaction(5, 5, 5));
  EXPECT_TRUE(ValidateCompaction(6, 5, 6));
  for (const std::int64_t revision : {-1, 0, 4, 5, 7}) {
    EXPECT_FALSE(ValidateCompaction(revision, 5, 6)) << revision;
  }
}

TEST(PrefetchedKeysTest, ARecordThatDoesNotFitIsUnknownAndNotAbsent) {
  PrefetchedKeys keys;
  EXPECT_EQ(keys.BatchSize(), 0U);
  keys.NoteRecord(2'500);
  EXPECT_GT(keys.BatchSize(), 20U);
  keys.Replace(
      7, {"short", "absent", "short", "long"},
      {{.key = "long", .value = std::string(70'000, 'v')}, {.key = "short", .value = "v"}});
  ASSERT_TRUE(keys.Find("short", 7) != nullptr && keys.Find("absent", 7) != nullptr);
  EXPECT_EQ(keys.Find("short", 7)->value_or(Item()).value, "v");
  EXPECT_FALSE(keys.Find("absent", 7)->has_value());
  EXPECT_EQ(keys.Find("short", 6), nullptr);
  EXPECT_EQ(keys.Find("long", 7), nullptr);
  EXPECT_EQ(keys.BatchSize(), 0U);
}

}  // namespace
}  // namespace quorate::etcd_api::kv::kv_test
