// The comparisons that the used TTLs add to a commit.
#include "client/recipes/ttl_reads.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "client/proto/limits.h"

namespace quorate::ttl_reads_test {
namespace {

// Uses the TTL of every `stride`th item, and returns the comparisons.
std::vector<RangeCompare> ComparisonsOf(std::vector<Item> items, std::size_t stride, bool is_scan,
                                        RangeTransaction commit = {}) {
  internal::TtlReads reads;
  reads.Track(items, is_scan);
  for (std::size_t at = 0; at < items.size(); at += stride) static_cast<void>(items[at].ttl.get());
  reads.AddComparisons(commit);
  return commit.when;
}

std::vector<Item> NumberedItems(std::size_t count) {
  std::vector<Item> items(count);
  for (std::size_t at = 0; at < count; ++at) items[at].key = std::to_string(100'000 + at);
  return items;
}

TEST(TtlReads, AScanOfAnySizeFitsIntoACommit) {
  constexpr std::size_t kParts = wire::kMaxRangeTransactionParts;
  EXPECT_EQ(ComparisonsOf(NumberedItems(2 * kParts), 1, /*is_scan=*/true).size(), 1U);
  EXPECT_EQ(ComparisonsOf(NumberedItems(2 * kParts), 2, /*is_scan=*/true).size(), kParts);

  const std::vector<Item> items = NumberedItems(2 * kParts + 2);
  const std::vector<RangeCompare> bridged = ComparisonsOf(items, 2, /*is_scan=*/true);
  ASSERT_EQ(bridged.size(), 1U);
  EXPECT_EQ(bridged.front().keys.first, items.front().key);
  EXPECT_EQ(bridged.front().keys.last.value(), items[2 * kParts].key + '\0');
}

TEST(TtlReads, ADigestReplacesTheComparisonOfARevision) {
  const std::vector<Item> items = NumberedItems(2);
  RangeTransaction commit;
  for (const Item& item : items) commit.When(RangeCompare::Revision(item.key, Relation::kEqual, 1));
  const std::vector<RangeCompare> when = ComparisonsOf(items, 2, /*is_scan=*/false, commit);
  ASSERT_EQ(when.size(), 2U);
  EXPECT_TRUE(when[0].target == RangeCompare::Target::kRevision);
  EXPECT_EQ(when[0].keys.first, items[1].key);
  EXPECT_TRUE(when[1].target == RangeCompare::Target::kDigest);
  EXPECT_EQ(when[1].keys.first, items[0].key);
}

// A node of 0.22.0 reports no deadline, and the feature version may rise before the commit.
TEST(TtlReads, AnUnreportedDeadlineDoesNotMatchAPermanentKey) {
  const auto digest_of = [](const KeyTtl& ttl) {
    return ComparisonsOf({Item{.key = "k", .ttl = ttl}}, 1, /*is_scan=*/false).at(0).number;
  };
  EXPECT_NE(digest_of(KeyTtl(std::chrono::seconds(1), 0)), digest_of(KeyTtl()));
}

TEST(KeyTtls, CompareLikeOptionals) {
  using Optional = std::optional<std::chrono::milliseconds>;
  const std::vector<Optional> values = {Optional(), Optional(1), Optional(2)};
  for (const Optional& a : values) {
    for (const Optional& b : values) {
      EXPECT_EQ(KeyTtl(a) == b, a == b);
      EXPECT_EQ(a != KeyTtl(b), a != b);
      EXPECT_EQ(a < KeyTtl(b), a < b);
      EXPECT_EQ(KeyTtl(a) <= KeyTtl(b), a <= b);
    }
  }
}

}  // namespace
}  // namespace quorate::ttl_reads_test
