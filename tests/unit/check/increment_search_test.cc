#include "jepsen/check/invariants/increment_search.h"

#include <gtest/gtest.h>

namespace quorate::check {
namespace {

// All increments but the one by 7 were invoked at time 0.
bool FillsGaps(const std::vector<IncrementGap>& gaps) {
  const std::vector<UnknownIncrement> increments{{1, 0}, {2, 0}, {3, 0}, {7, 50}};
  return CanFillGaps(increments, gaps);
}

TEST(IncrementSearch, RevisesEarlierChoices) {
  EXPECT_TRUE(FillsGaps({{3, {10, 10}}, {3, {20}}}));
  EXPECT_TRUE(FillsGaps({{3, {10, 10}}, {1, {20}}}));
}

TEST(IncrementSearch, UsesNoIncrementTwice) {
  EXPECT_FALSE(FillsGaps({{3, {10, 10}}, {3, {20, 20}}, {1, {30}}}));
}

TEST(IncrementSearch, NeedsALogIndexAfterEachInvocation) {
  EXPECT_FALSE(FillsGaps({{5, {10}}}));
  EXPECT_FALSE(FillsGaps({{8, {40, 40}}}));
  EXPECT_TRUE(FillsGaps({{8, {60, 40}}}));
}

TEST(IncrementSearch, ExplainsNeitherALossNorAWriteWithoutEffect) {
  EXPECT_FALSE(FillsGaps({{-1, {10}}}));
  EXPECT_FALSE(FillsGaps({{0, {10}}}));
}

}  // namespace
}  // namespace quorate::check
