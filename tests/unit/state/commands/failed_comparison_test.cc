// What a command reports about its first false comparison.
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::failed_comparison_test {
namespace {

using namespace range_commands;  // NOLINT(google-build-using-namespace)

class FailedComparisons : public RangeCommandTest {
 protected:
  void SetUp() override {
    RangeCommandTest::SetUp();
    SetFeatureVersion(raft::kFeatureVersion);
    Must(HistoryOnCommand(""));
    first = Must(Do({PutOp("r/a", "1"), PutOp("r/b", "2")}));
  }
  // Returns the key and the expected revision.
  std::string Failure(const wire::Command& command) {
    const FailedComparisonPtr failed = Apply(command).failed_comparison;
    return failed == nullptr ? "none" : failed->key + " " + std::to_string(failed->expected);
  }
  static wire::RangeCompare RevisionIs(const std::string& key, raft::Index index) {
    return Compared(Key(key), &wire::RangeCompare::set_mod_index, index);
  }

  raft::Index first = 0;
};

TEST_F(FailedComparisons, EveryKindOfConditionalWriteNamesItsFirst) {
  wire::Command set;
  set.mutable_compare_and_set()->set_key("r/a");
  set.mutable_compare_and_set()->set_mod_index(1);
  EXPECT_EQ(Failure(set), "r/a 1");
  set.mutable_compare_and_set()->set_expected_value("other");
  EXPECT_EQ(Failure(set), "r/a 0");

  wire::Command plain;
  for (const char* key : {"r/a", "r/b", "r/c"}) {
    wire::Compare& compare = *plain.mutable_transaction()->add_compare();
    compare.set_key(key);
    compare.set_mod_index(key == std::string("r/a") ? first : 1);
  }
  EXPECT_EQ(Failure(plain), "r/b 1");

  EXPECT_EQ(Failure(If({RevisionIs("r/a", first)})), "none");
  EXPECT_EQ(Failure(If({RevisionIs("r/a", first), RevisionIs("r/b", 1)})), "r/b 1");
  EXPECT_EQ(Failure(If({RevisionIs("deleted", 2)})), "deleted 2");
  EXPECT_EQ(Failure(If({RevisionIs("r/a", 0)})), "r/a 0");
  EXPECT_EQ(Failure(If({CountIs(Under("r/"), 0)})), "r/ 0");
  EXPECT_EQ(Failure(Do({Nested(If({RevisionIs("r/b", 1)}))})), "r/b 1");
}

TEST_F(FailedComparisons, ARangeNamesTheKeyThatChanged) {
  const auto after = [&](const wire::RangeOperation& change) {
    const raft::Index snapshot = db_->applied().index;
    Must(Do({change}));
    const FailedComparisonPtr failed =
        Apply(If({Unchanged(Under("r/"), snapshot)})).failed_comparison;
    return failed != nullptr && failed->expected == snapshot ? failed->key : "none";
  };
  EXPECT_EQ(after(PutOp("r/new")), "r/new");
  EXPECT_EQ(after(DeleteOp(Key("r/b"))), "r/b");
  EXPECT_EQ(after(PutOp("outside")), "none");
  Fill("r/many", 1'000);  // so that the search turns to the list of changes
  EXPECT_EQ(after(PutOp("r/z")), "r/z");
  const std::string long_key = "r/" + std::string(1'000, 'k');
  EXPECT_EQ(after(PutOp(long_key)), long_key.substr(0, FailedComparison::kMaxKeyBytes));
}

TEST_F(FailedComparisons, AnErrorAndARepeatHaveNone) {
  EXPECT_EQ(Failure(If({RevisionIs("r/a", 1)}, {}, {PutOp("k", "", /*lease=*/9)})), "none");
  const wire::Command once =
      InSession(Must(OpenCommand(10 * kSecond)), 1, If({RevisionIs("r/a", 1)}));
  EXPECT_EQ(Failure(once), "r/a 1");
  EXPECT_EQ(Failure(once), "none");
}

}  // namespace
}  // namespace quorate::storage::failed_comparison_test
