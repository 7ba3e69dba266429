#include "tools/bench/load_order.h"

#include <gtest/gtest.h>

#include <set>

namespace quorate::tools {
namespace {

TEST(LoadOrder, WritesEachKeyOnce) {
  for (const std::uint64_t count : {1U, 2U, 3U, 1024U, 1025U}) {
    std::set<std::uint64_t> keys;
    for (std::uint64_t i = 0; i < count; ++i) keys.insert(Shuffled(i, count));
    EXPECT_EQ(keys.size(), count);
    EXPECT_EQ(*keys.rbegin(), count - 1);
  }
}

TEST(LoadOrder, SpreadsTheFirstKeysOverTheWholeRange) {
  std::set<std::uint64_t> tenths;
  for (std::uint64_t i = 0; i < 200; ++i) tenths.insert(Shuffled(i, 100'000) / 10'000);
  EXPECT_EQ(tenths.size(), 10U);
}

}  // namespace
}  // namespace quorate::tools
