// The cache may forget, and never lies: not when it is full, not while it grows, not beside a
// writer.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <random>
#include <string>
#include <thread>

#include "storage/state/memory/record_cache.h"

namespace quorate::storage::storage_record_cache_test {
namespace {

static_assert(HugePageAdvice(4 << 10) == MADV_HUGEPAGE);
static_assert(HugePageAdvice(16 << 10) == MADV_NOHUGEPAGE);
static_assert(HugePageAdvice(64 << 10) == MADV_NOHUGEPAGE);

std::string Key(std::uint64_t i) {
  return "key" + std::to_string(i);
}

// Some records, of sizes from nothing to `longest`, put, changed and removed at random. Returns how
// many percent of those that could be there are.
std::size_t CompareWithMap(RecordCache& cache, std::uint64_t keys, std::size_t longest,
                           std::size_t steps) {
  std::mt19937_64 random(7);
  std::map<std::string, std::string> model;
  std::string value;
  for (std::size_t i = 0; i < steps; ++i) {
    const std::string key = Key(random() % keys);
    if (random() % 8 == 0) {
      cache.Remove(key);
      model.erase(key);
    } else {
      model[key] = std::string(random() % (longest + 1), static_cast<char>('a' + random() % 26));
      cache.Put(key, model[key]);
    }
    const std::string asked = Key(random() % keys);
    if (!cache.Get(asked, value)) continue;
    const auto expected = model.find(asked);
    EXPECT_NE(expected, model.end()) << asked << " was removed";
    if (expected == model.end()) break;
    EXPECT_EQ(value, expected->second) << asked;
  }
  std::size_t there = 0;
  for (const auto& [key, expected] : model) {
    if (!cache.Get(key, value)) continue;
    EXPECT_EQ(value, expected) << key;
    ++there;
  }
  EXPECT_LE(there, model.size());
  return 100 * there / model.size();
}

TEST(RecordCacheTest, KeepsAllThatFits) {
  RecordCache cache(16 << 20);
  // Each key at most 100 bytes: the table has grown from its first buckets by a factor of hundred.
  EXPECT_GE(CompareWithMap(cache, 50'000, 60, 500'000), 90u);
}

TEST(RecordCacheTest, ForgetsTheOldestWhenItIsFull) {
  RecordCache cache(1 << 20);
  const std::size_t there = CompareWithMap(cache, 10'000, 600, 500'000);
  EXPECT_GE(there, 10u);
  EXPECT_LE(there, 60u);
}

TEST(RecordCacheTest, AValueMayGrowAndShrinkAndBeEmpty) {
  RecordCache cache(1 << 20);
  std::string value;
  for (const std::size_t size : {0, 1, 7, 8, 9, 4'000, 100, 0, 5'000}) {
    cache.Put("key", std::string(size, 'x'));
    ASSERT_TRUE(cache.Get("key", value));
    EXPECT_EQ(value, std::string(size, 'x'));
  }
  cache.Put("", "of the empty key");
  ASSERT_TRUE(cache.Get("", value));
  EXPECT_EQ(value, "of the empty key");
}

TEST(RecordCacheTest, WhatIsTooLargeIsNotKeptAndTheOldValueIsGone) {
  RecordCache cache(1 << 20);
  std::string value;
  cache.Put("key", "small");
  cache.Put("key", std::string(100'000, 'x'));
  EXPECT_FALSE(cache.Get("key", value));
}

TEST(RecordCacheTest, TheLongestValueFitsBesideTheLongestKeyInTheSmallestCache) {
  RecordCache cache(64 << 10);
  const std::string key(4 << 10, 'k');
  std::string longest(RecordCache::kMaxValueBytes, '\0');
  std::ranges::generate(longest, std::minstd_rand());
  std::string value;
  cache.Put(key, longest);
  ASSERT_TRUE(cache.Get(key, value));
  EXPECT_TRUE(value == longest);
  cache.Put(key, longest + 'x');
  EXPECT_FALSE(cache.Get(key, value));
}

// The short records are few, so that no bucket overflows.
TEST(RecordCacheTest, LongRecordsEvictEachOtherButNoShortOnes) {
  RecordCache cache(1 << 20);
  for (std::uint64_t i = 0; i < 20; ++i) cache.Put(Key(i), Key(i) + std::string(500, 's'));
  for (std::uint64_t i = 100; i < 1'000; ++i) cache.Put(Key(i), std::string(17'000 + 9 * i, 'l'));
  std::string value;
  for (std::uint64_t i = 0; i < 20; ++i) {
    ASSERT_TRUE(cache.Get(Key(i), value)) << i;
    EXPECT_EQ(value, Key(i) + std::string(500, 's'));
  }
  std::size_t recent = 0;
  for (std::uint64_t i = 980; i < 1'000; ++i) recent += cache.Get(Key(i), value) ? 1 : 0;
  EXPECT_GE(recent, 17U);
  EXPECT_FALSE(cache.Get(Key(100), value));
}

TEST(RecordCacheTest, RecordsOfAllLengthsStayIntactWhileShortOnesMove) {
  for (const std::uint64_t bytes : {64 << 10, 1 << 20}) {
    RecordCache cache(bytes);
    EXPECT_GT(CompareWithMap(cache, 100, 34'000, 20'000), 0U);
  }
}

// 10 MB of them: kept, each at a place of its own, they would push out the first.
TEST(RecordCacheTest, KeysThatComeAndGoTakeNoMoreRoom) {
  RecordCache cache(1 << 20);
  std::string value;
  cache.Put("first", "value");
  for (int i = 0; i < 10'000; ++i) {
    cache.Put("lock", std::string(1'000, 'x'));
    cache.Remove("lock");
    ASSERT_FALSE(cache.Get("lock", value));
  }
  EXPECT_TRUE(cache.Get("first", value));
}

TEST(RecordCacheTest, WithoutMemoryItKeepsNothing) {
  for (const std::uint64_t bytes : {0, 1, 4096}) {
    RecordCache cache(bytes);
    std::string value;
    cache.Put("key", "value");
    EXPECT_FALSE(cache.Get("key", value));
    cache.Remove("key");
  }
}

// Each value says which key it is of, and its parts agree: a reader that took half a write, or the
// record that another one has replaced, would see it.
TEST(RecordCacheTest, ReadersBesideTheWriterSeeWholeValuesOfTheirKey) {
  RecordCache cache(1 << 20);
  constexpr std::uint64_t kKeys = 2'000;
  std::atomic<bool> done = false;
  std::atomic<std::uint64_t> hits = 0;
  const auto read = [&](std::uint64_t seed) {
    std::mt19937_64 random(seed);
    std::string value;
    std::uint64_t last[kKeys] = {};
    while (!done.load(std::memory_order_relaxed)) {
      const std::uint64_t i = random() % kKeys;
      if (!cache.Get(Key(i), value)) continue;
      hits.fetch_add(1, std::memory_order_relaxed);
      const std::size_t end = value.find(' ');
      ASSERT_NE(end, std::string::npos);
      const std::string word = value.substr(0, end + 1);
      const std::uint64_t version = std::stoull(word.substr(word.find('/') + 1));
      ASSERT_EQ(word.substr(0, word.find('/')), Key(i));
      ASSERT_GE(version, last[i]) << "an older value came back";
      last[i] = version;
      for (std::size_t at = 0; at < value.size(); at += word.size()) {
        ASSERT_EQ(value.compare(at, word.size(), word), 0) << value;
      }
    }
  };
  std::thread first(read, 1);
  std::thread second(read, 2);
  std::mt19937_64 random(3);
  for (std::uint64_t version = 1; version <= 300'000 || hits.load() < 1'000; ++version) {
    const std::string key = Key(random() % kKeys);
    const std::string word = key + "/" + std::to_string(version) + " ";
    std::string value;
    for (std::uint64_t i = random() % 50; i < 50; ++i) value += word;
    while (version % 64 == 0 && value.size() < 20'000) value += word;  // moves short records
    if (random() % 10 == 0) {
      cache.Remove(key);
    } else {
      cache.Put(key, value);
    }
  }
  done = true;
  first.join();
  second.join();
}

}  // namespace
}  // namespace quorate::storage::storage_record_cache_test
