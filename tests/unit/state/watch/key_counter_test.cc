// Tests the steps of a KeyCounter. tests/integration/diagnosis/capacity_test.py tests its metrics.
#include "storage/state/watch/key_counter.h"

#include "tests/unit/state/storage_command_test.h"

namespace quorate::storage::key_counter_test {
namespace {

class KeyCounting : public CommandTest {
 protected:
  void SetUp() override {
    CommandTest::SetUp();
    std::vector<wire::Command> commands;
    for (int i = 1000; i < 2000; ++i) commands.push_back(PutCommand(std::to_string(i), "v"));
    ApplyAll(commands);
  }

  // The clock counts the steps.
  std::optional<KeyCount> Step() { return counter_.Step(*db_, ++now_); }
  KeyCount Finish() {
    for (int i = 0; i < 100; ++i) {
      if (const auto count = Step()) return *count;
    }
    return {};
  }

  KeyCounter counter_{{.segment_keys = 100, .read_bytes = 1000}, 3};
  raft::Time now_{0};
};

TEST_F(KeyCounting, OnlyTheFirstCountOfAQuietStoreNeedsSeveralSteps) {
  const KeyCount first = Finish();
  EXPECT_EQ(first.keys, 1000U);
  EXPECT_TRUE(first.exact);
  EXPECT_EQ(first.as_of.count(), 1);
  EXPECT_EQ(now_.count(), 4);
  EXPECT_EQ(Finish().as_of.count(), 5);
  ApplyAll({PutCommand("1001", "again"), DeleteCommand("1550"), DeleteCommand("absent")});
  EXPECT_EQ(Finish().keys, 999U);
  EXPECT_EQ(now_.count(), 6);
}

TEST_F(KeyCounting, AWriteBetweenStepsGivesAnEstimateThatTheNextCountCorrects) {
  EXPECT_FALSE(Step().has_value());
  ApplyAll({DeleteCommand("1000")});
  EXPECT_FALSE(Finish().exact);
  const KeyCount next = Finish();
  EXPECT_EQ(next.keys, 999U);
  EXPECT_TRUE(next.exact);
}

}  // namespace
}  // namespace quorate::storage::key_counter_test
