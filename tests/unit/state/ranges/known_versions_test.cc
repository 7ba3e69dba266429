// No answer depends on the version or the creation index of a key that has no history.
#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::range_commands::known_versions_test {
namespace {

using wire::Compare;

constexpr auto kVersion = &wire::RangeCompare::set_version;
constexpr auto kCreateIndex = &wire::RangeCompare::set_create_index;

class KnownVersionsTest : public RangeCommandTest {
 protected:
  void SetUp() override {
    RangeCommandTest::SetUp();
    SetFeatureVersion(feature::kKnownVersions);
    Must(PutCommand("h/old", "first"));
    last_write_ = Must(PutCommand("h/old", "second"));
    Must(PutCommand("outside", ""));
  }

  Outcome Buy(const std::string& key, std::uint64_t version) {
    const Applied applied = Apply(If({Compared(Key(key), kVersion, version)}, {PutOp(key)}));
    if (applied.outcome != Outcome::kDone) return applied.outcome;
    return ResultOf(applied).range_transaction().succeeded() ? Outcome::kDone
                                                             : Outcome::kCompareFailed;
  }

  raft::Index last_write_ = 0;
};

TEST_F(KnownVersionsTest, OnlyTestsOfExistenceWorkWithoutHistory) {
  for (const auto target : {kVersion, kCreateIndex}) {
    const auto compared = [&](const char* key, Compare::Relation relation, std::uint64_t number) {
      return Compared(Key(key), target, number, relation);
    };
    for (const auto& [key, exists] : {std::pair("outside", true), {"absent", false}}) {
      EXPECT_EQ(Holds(compared(key, Compare::EQUAL, 0)), !exists);
      EXPECT_EQ(Holds(compared(key, Compare::LESS_OR_EQUAL, 0)), !exists);
      EXPECT_EQ(Holds(compared(key, Compare::LESS, 1)), !exists);
      EXPECT_EQ(Holds(compared(key, Compare::NOT_EQUAL, 0)), exists);
      EXPECT_EQ(Holds(compared(key, Compare::GREATER, 0)), exists);
      EXPECT_EQ(Holds(compared(key, Compare::GREATER_OR_EQUAL, 1)), exists);
    }
    for (const auto& [relation, number] : {std::pair(Compare::EQUAL, 1),
                                           {Compare::NOT_EQUAL, 1},
                                           {Compare::GREATER, 1},
                                           {Compare::LESS_OR_EQUAL, 1},
                                           {Compare::LESS, 2},
                                           {Compare::GREATER_OR_EQUAL, 2}}) {
      EXPECT_EQ(OutcomeOf(If({compared("outside", relation, number)})), Outcome::kNoHistory);
      EXPECT_EQ(OutcomeOf(If({compared("absent", relation, number)})), Outcome::kDone);
    }
  }
}

TEST_F(KnownVersionsTest, AKeyOutsideThePrefixFailsTheWholeTransaction) {
  Must(HistoryOnCommand("h/"));
  EXPECT_TRUE(Holds(Compared(Between("h", "o"), kVersion, 1)));
  const wire::Command all = If({Compared(Between("", ""), kVersion, 1)});
  EXPECT_EQ(OutcomeOf(Do({PutOp("h/new"), Nested(all)})), Outcome::kNoHistory);
  EXPECT_EQ(AllKeys(), (Names{"h/old", "outside"}));
}

TEST_F(KnownVersionsTest, SortsAndFiltersNeedTheHistoryOfEachCandidate) {
  Must(HistoryOnCommand("h/"));
  Operations reads(4, ReadOp(Between("", "")));
  reads[0].mutable_read()->set_sort_by(wire::RangeRead::VERSION);
  reads[1].mutable_read()->set_sort_by(wire::RangeRead::CREATE_INDEX);
  reads[2].mutable_read()->set_min_create_index(2);
  reads[3].mutable_read()->set_max_create_index(100);
  for (const wire::RangeOperation& read : reads) {
    EXPECT_EQ(OutcomeOf(Do({read})), Outcome::kNoHistory);
    Operations answerable(3, read);
    answerable[0].mutable_read()->mutable_range()->set_last("o");
    answerable[1].mutable_read()->set_max_mod_index(last_write_);
    answerable[2].mutable_read()->set_count_only(true);
    EXPECT_EQ(OutcomeOf(Do(answerable)), Outcome::kDone);
    EXPECT_EQ(OutcomeOf(Do({PutOp("a"), answerable[0]})), Outcome::kNoHistory);
  }
}

TEST_F(KnownVersionsTest, AKeyThatIsOlderThanTheHistoryBeginsAtItsLastWrite) {
  EXPECT_EQ(Buy("h/old", 1), Outcome::kNoHistory);
  Must(HistoryOnCommand("h/"));
  EXPECT_TRUE(Holds(Compared(Key("h/old"), kCreateIndex, last_write_)));
  EXPECT_EQ(Buy("h/old", 1), Outcome::kDone);
  EXPECT_EQ(Buy("h/old", 1), Outcome::kCompareFailed);
  Restart();
  EXPECT_EQ(Buy("h/old", 2), Outcome::kDone);
  EXPECT_TRUE(Holds(Compared(Key("h/old"), kCreateIndex, last_write_)));

  wire::Command off;
  off.mutable_change_history()->set_disable(true);
  Must(off);
  EXPECT_EQ(Buy("h/old", 3), Outcome::kNoHistory);
  Must(HistoryOnCommand("h/"));
  EXPECT_EQ(Buy("h/old", 3), Outcome::kDone);  // no write has made its numbers wrong
  Must(off);
  Must(Do({PutOp("h/old")}));
  Must(HistoryOnCommand("h/"));
  EXPECT_EQ(Buy("h/old", 1), Outcome::kDone);
}

}  // namespace
}  // namespace quorate::storage::range_commands::known_versions_test
