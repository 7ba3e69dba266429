// How much a RangeCounter reads. tests/property/count_checks.h compares its counts with the model.
#include "storage/state/watch/range_counter.h"

#include "tests/unit/state/storage_command_test.h"

namespace quorate::storage::range_counter_test {
namespace {

class Counter : public CommandTest {
 protected:
  void SetUp() override {
    CommandTest::SetUp();
    SetFeatureVersion(raft::kFeatureVersion);
    std::vector<wire::Command> commands(1);
    commands.front().mutable_change_history()->set_enable("h/");
    for (int i = 1000; i < 2000; ++i) {
      commands.push_back(PutCommand("h/" + std::to_string(i), "v"));
      commands.push_back(PutCommand("p/" + std::to_string(i), "v"));
    }
    ApplyAll(commands);
  }

  std::uint64_t Count(const std::string& first, const std::string& last, raft::Index as_of = 0) {
    const auto view = db_->View();
    work_ = {};
    const auto part =
        counter_.Count({*view, db_->changes(), view->at().index, as_of, first, last}, work_);
    return part.value().value_or(RangeCounter::Part()).count;
  }

  RangeCounter counter_{{.segment_keys = 100}};
  Work work_;
};

TEST_F(Counter, ReadsNoRecordAgainUnderTheHistoryPrefix) {
  EXPECT_EQ(Count("h/", "h0"), 1000U);
  const raft::Index before = db_->applied().index;
  ApplyAll({PutCommand("h/new", ""), PutCommand("h/1001", ""), DeleteCommand("h/1500"),
            DeleteCommand("h/1700")});
  EXPECT_EQ(Count("h/", "h0"), 999U);
  EXPECT_EQ(work_.bytes_read, 0U);
  EXPECT_EQ(Count("h/", "h0", before), 1000U);
  EXPECT_EQ(work_.bytes_read, 0U);
}

TEST_F(Counter, CountsThePastAfterMoreOtherChangesThanACallFollows) {
  counter_ = RangeCounter({.changes = 2'000});
  const raft::Index before = db_->applied().index;
  std::vector<wire::Command> commands{DeleteCommand("h/1500")};
  for (int i = 0; i < 5'000; ++i) commands.push_back(PutCommand("h/x" + std::to_string(i), ""));
  ApplyAll(commands);
  for (int call = 0; call < 3; ++call) Count("h/1", "h/2", before);
  EXPECT_EQ(Count("h/1", "h/2", before), 1000U);
  EXPECT_EQ(work_.bytes_read, 0U);
}

TEST_F(Counter, DoesNotVisitEachCreatedKeyAgain) {
  constexpr std::uint64_t kCreated = 10'000;
  const raft::Index before = db_->applied().index;
  std::vector<wire::Command> commands{DeleteCommand("h/1500")};
  for (std::uint64_t i = 0; i < kCreated; ++i) {
    commands.push_back(PutCommand("h/x" + std::to_string(i * 7'919 % kCreated), ""));
    if (i == kCreated / 2) commands.push_back(DeleteCommand("h/1700"));
  }
  ApplyAll(commands);
  EXPECT_EQ(Count("h/", "h0", before + 1'001), 1'999U);
  EXPECT_EQ(Count("h/1600", "h/x5", before), 400U);
  EXPECT_EQ(Count("h/", "h0", before), 1'000U);
  counter_.TakeLookups();
  EXPECT_EQ(Count("h/", "h0", before), 1'000U);
  EXPECT_LT(counter_.TakeLookups(), kCreated / 64 / 2);
}

TEST_F(Counter, ReadsOnlyTheChangedSegmentElsewhere) {
  EXPECT_EQ(Count("p/", "p0"), 1000U);
  ApplyAll({PutCommand("p/1550a", "")});
  EXPECT_EQ(Count("p/", "p0"), 1001U);
  EXPECT_LT(work_.rows_read, 110U);
}

TEST_F(Counter, ReadsTheEndsOfANarrowerRangeOnce) {
  EXPECT_EQ(Count("", ""), 2000U);
  EXPECT_EQ(Count("h/1050", "h/1950"), 900U);
  EXPECT_LT(work_.rows_read, 110U);
  EXPECT_EQ(Count("h/1050", "h/1950"), 900U);
  EXPECT_EQ(work_.bytes_read, 0U);
}

TEST_F(Counter, PausesAmongManyDeletedKeys) {
  ASSERT_TRUE(db_->Flush());
  for (int i = 1100; i < 1900; ++i) ApplyAll({DeleteCommand("p/" + std::to_string(i))});
  RangeCounter counter({.deleted_keys = 50});
  const auto view = db_->View();
  std::uint64_t count = 0;
  int calls = 0;
  for (std::optional<std::string> next = "p/"; next; ++calls) {
    const auto counted =
        counter.Count({*view, db_->changes(), view->at().index, 0, *next, ""}, work_);
    const RangeCounter::Part part = counted.value().value_or(RangeCounter::Part());
    count += part.count;
    next = part.resume;
  }
  EXPECT_EQ(count, 200U);
  EXPECT_GE(calls, 8);
}

}  // namespace
}  // namespace quorate::storage::range_counter_test
