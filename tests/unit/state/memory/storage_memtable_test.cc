// The memtable, compared with a map that keeps every version. Random writes must not affect open
// views.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "client/common/mutex.h"
#include "storage/state/memory/memtable.h"

namespace quorate::storage::storage_memtable_test {
namespace {

using Stored = std::optional<std::string>;
using State = std::map<std::string, Stored>;

Stored At(const Memtable& table, const std::string& key, raft::Index at, bool& known) {
  const Memtable::Version* const version = table.Get(key, at);
  known = version != nullptr;
  if (!known || !version->stored()) return std::nullopt;
  return std::string(*version->stored());
}

void ExpectState(const Memtable& table, const State& state, raft::Index at) {
  for (const auto& [key, stored] : state) {
    bool known = false;
    ASSERT_EQ(At(table, key, at, known), stored) << key << " at " << at;
    ASSERT_TRUE(known) << key;
  }
}

std::vector<std::string> InOrder(const Memtable& table) {
  Mutex lock;
  std::vector<std::string> keys;
  for (const auto& run : table.SortedRuns(lock)) {
    std::string before;
    for (const Memtable::SortKey& one : *run) {
      EXPECT_TRUE(keys.empty() || before <= one.key->text()) << before;
      before = one.key->text();
      keys.push_back(before);
    }
  }
  std::sort(keys.begin(), keys.end());
  return keys;
}

TEST(MemtableTest, StartsEmpty) {
  const Memtable table;
  EXPECT_TRUE(table.empty());
  EXPECT_EQ(table.Get("k"), nullptr);
  EXPECT_TRUE(InOrder(table).empty());
}

TEST(MemtableTest, OverwritesVersionsThatNoViewSees) {
  Memtable table;
  table.Put("k", 1, "12345", 0);
  const std::uint64_t bytes = table.bytes();
  for (raft::Index i = 2; i < 1'000; ++i) table.Put("k", i, std::to_string(i), 0);
  EXPECT_EQ(table.bytes(), bytes);
  table.Put("k", 1'000, "1000", 999);
  EXPECT_GT(table.bytes(), bytes);
  EXPECT_EQ(table.Get("k", 999)->stored(), "999");
  EXPECT_EQ(table.Get("k")->stored(), "1000");
}

TEST(MemtableTest, KeysOfAllKindsAreSorted) {
  Memtable table;
  const std::vector<std::string> keys = {"",
                                         std::string(1, '\0'),
                                         std::string(9, '\0'),
                                         "a",
                                         std::string("a\0", 2),
                                         "aaaaaaaa",
                                         "aaaaaaaaaaaaaaaa",
                                         "aaaaaaaaaaaaaaaab",
                                         "aaaaaaaab",
                                         "\x7f",
                                         "\x80",
                                         "\xff\xff"};
  std::for_each(keys.rbegin(), keys.rend(), [&](const auto& key) { table.Put(key, 1, "v", 0); });
  EXPECT_EQ(InOrder(table), keys);
  Mutex lock;
  std::string last;
  ASSERT_EQ(table.SortedRuns(lock).size(), 1U);
  const auto run = table.SortedRuns(lock).front();
  for (std::size_t i = 0; i < keys.size(); ++i) EXPECT_EQ((*run)[i].key->text(), keys[i]);
}

TEST(MemtableTest, KeysWithLongCommonStartsAreSorted) {
  std::minstd_rand random(1);
  Memtable table;
  std::set<std::string> keys;
  for (int i = 1; i <= 3'000; ++i) {
    std::string key(random() % 70, '\0');
    for (std::size_t at = 7; at < key.size(); at += 12) key[at] = static_cast<char>(random() % 2);
    table.Put(key, 1, "v", 0);
    keys.insert(key);
    if (i % 1'000 == 0) {
      EXPECT_EQ(InOrder(table), std::vector(keys.begin(), keys.end()));
    }
  }
}

TEST(MemtableTest, ViewsKeepTheirState) {
  for (unsigned seed = 1; seed <= 20; ++seed) {
    std::mt19937_64 random(seed);
    Memtable table;
    State now;
    std::map<raft::Index, State> views;
    for (raft::Index i = 1; i <= 3'000; ++i) {
      const std::string key = "key" + std::to_string(random() % 200);
      const Stored stored =
          random() % 5 == 0 ? std::nullopt
                            : Stored(std::string(random() % 60, static_cast<char>('a' + i % 26)));
      const raft::Index seen = views.empty() ? 0 : views.rbegin()->first;
      table.Put(key, i, stored ? std::optional<std::string_view>(*stored) : std::nullopt, seen);
      now[key] = stored;
      if (random() % 50 == 0) views[i] = now;
      if (random() % 60 == 0 && !views.empty()) {
        auto view = std::next(views.begin(), static_cast<std::ptrdiff_t>(random() % views.size()));
        ExpectState(table, view->second, view->first);
        views.erase(view);
      }
      if (random() % 100 == 0) {
        ASSERT_EQ(InOrder(table).size(), now.size());
      }
    }
    ExpectState(table, now, Memtable::kNewest);
    for (const auto& [at, state] : views) ExpectState(table, state, at);
  }
}

}  // namespace
}  // namespace quorate::storage::storage_memtable_test
