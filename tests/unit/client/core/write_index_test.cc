// The index finds the same overlaps as a comparison of all pairs.
#include "client/core/write_index.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <random>
#include <set>
#include <string>
#include <utility>

namespace quorate::write_index_test {
namespace {

using internal::WriteIndex;
using Span = internal::WriteScope::Span;
using Spans = std::map<std::uint64_t, Span>;  // by serial
using Bounds = std::set<std::pair<std::string, std::string>>;

std::string RandomName(std::minstd_rand& random) {
  constexpr char kBytes[] = {'\0', 'a', 'b', '\xff'};
  std::string name;
  for (std::size_t left = random() % 4; left > 0; --left) name += kBytes[random() % 4];
  return name;
}

Span RandomSpan(std::minstd_rand& random) {
  const std::string first = RandomName(random);
  const std::string last = RandomName(random);
  return {first, first < last ? last : first + '\0'};
}

Bounds EarlierOverlaps(const Spans& spans, std::uint64_t serial) {
  const Span& own = spans.at(serial);
  Bounds bounds;
  for (const auto& [other, span] : spans) {
    if (other < serial && span.first < own.last && own.first < span.last) {
      bounds.emplace(span.first, span.last);
    }
  }
  return bounds;
}

TEST(WriteIndex, OffersEachEarlierOverlappingSpanOnce) {
  std::minstd_rand random(1);
  WriteIndex index;
  Spans spans;
  for (std::uint64_t serial = 1; serial <= 300; ++serial) {
    spans[serial] = RandomSpan(random);
    index.Add(serial, {.spans = {spans[serial]}});
    const std::uint64_t ended = 1 + random() % serial;
    if (serial % 3 == 0 && spans.erase(ended) > 0) index.Erase(ended);
  }
  for (const auto& [serial, own] : spans) {
    Bounds offered;
    index.FindEarlier(serial, [&offered](const WriteIndex::Entry& entry) {
      const Span& span = entry.scope.spans.front();
      EXPECT_TRUE(offered.emplace(span.first, span.last).second);
      return false;
    });
    EXPECT_EQ(offered, EarlierOverlaps(spans, serial));
  }
}

TEST(WriteIndex, FindsTheLatestEarlierWriteOfAKey) {
  WriteIndex index;
  for (std::uint64_t serial = 1; serial <= 4; ++serial) {
    index.Add(serial, {.spans = {Span{"a", "b"}}});
  }
  const auto any = [](const WriteIndex::Entry& /*entry*/) { return true; };
  EXPECT_EQ(index.FindEarlier(3, any), index.Find(2));
  index.Erase(2);
  EXPECT_EQ(index.FindEarlier(3, any), index.Find(1));
  EXPECT_EQ(index.FindEarlier(1, any), nullptr);
}

}  // namespace
}  // namespace quorate::write_index_test
