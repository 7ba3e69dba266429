// The reads that a thread other than the event loop may grant.
#include "src/node/read/read_facts.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <optional>

namespace quorate::server::read_facts_test {

using std::chrono::seconds;

class JudgeOfOtherThread : public ::testing::Test {
 protected:
  void SetUp() override {
    judge_.Update({.incarnation = 7,
                   .applied_anchor = raft::Anchor{90, seconds(5)},
                   .newest_anchor = raft::Anchor{110, seconds(9)},
                   .term_start = {50, 3}});
  }
  bool Grants(const ReadNeed& need, std::optional<Confirmation> confirmation = {}) const {
    Read read;
    read.need = need;
    read.confirmation = confirmation;
    return judge_.Grant(read, applied_, seconds(10), clock_jumps_);
  }

  ReadJudge judge_;
  raft::Position applied_{100, 3};
  std::uint64_t clock_jumps_ = 0;
};

TEST_F(JudgeOfOtherThread, AStrongReadNeedsAnAppliedConfirmation) {
  const ReadNeed strong{.max_age = seconds(0)};
  EXPECT_FALSE(Grants(strong));
  EXPECT_FALSE(Grants(strong, Confirmation{.index = 101}));
  EXPECT_TRUE(Grants(strong, Confirmation{.index = 100}));
}

TEST_F(JudgeOfOtherThread, ABoundNeedsAnAppliedAnchorOfTheCurrentClock) {
  EXPECT_TRUE(Grants({.max_age = seconds(6)}));
  EXPECT_FALSE(Grants({.max_age = seconds(2)}));
  EXPECT_FALSE(Grants({.max_age = seconds(2), .on_unmet = OnUnmet::kServeAnyway}));
  applied_.index = 110;
  EXPECT_TRUE(Grants({.max_age = seconds(2)}));
  clock_jumps_ = 1;
  EXPECT_FALSE(Grants({.max_age = seconds(6)}));
}

TEST_F(JudgeOfOtherThread, ATokenMustBeKnownToBelongToThisHistory) {
  EXPECT_TRUE(Grants({.min_index = 50, .min_term = 3, .incarnation = 7}));
  EXPECT_TRUE(Grants({.min_index = 10}));
  EXPECT_FALSE(Grants({.min_index = 101}));
  EXPECT_FALSE(Grants({.min_index = 50, .incarnation = 8}));
  EXPECT_FALSE(Grants({.min_index = 50, .min_term = 2}));
  EXPECT_FALSE(Grants({.min_index = 49, .min_term = 3}));
  EXPECT_FALSE(Grants({.min_index = 49, .exact = true}));
  applied_.term = 4;  // The facts do not know where this term began.
  EXPECT_FALSE(Grants({.min_index = 99, .min_term = 4}));
  EXPECT_TRUE(Grants({.min_index = 100, .min_term = 4}));
}

}  // namespace quorate::server::read_facts_test
