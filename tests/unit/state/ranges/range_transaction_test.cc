// Range transactions on the real state machine.
#include "storage/state/commands/features.h"
#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::range_commands::range_transaction_test {
namespace {

using Compare = wire::RangeCompare;
using RangeTransactionTest = RangeCommandTest;

Compare ValueIs(const wire::KeyRange& range, wire::Compare::Relation relation,
                const std::string& value) {
  Compare compare = Compared(range, &Compare::set_count, 0, relation);
  compare.set_value(value);
  return compare;
}

wire::Command CompactCommand(raft::Index index) {
  wire::Command command;
  command.mutable_compact_history()->set_index(index);
  return command;
}

TEST_F(RangeTransactionTest, AComparisonMustHoldForEveryKey) {
  Must(HistoryOnCommand("h"));
  const raft::Index created = Must(Do({PutOp("h1", "x"), PutOp("h2", "x"), PutOp("plain")}));
  const raft::Index changed = Must(Do({PutOp("h2", "y"), PutOp("plain")}));
  EXPECT_TRUE(Holds(Compared(Under("h"), &Compare::set_create_index, created)));
  EXPECT_FALSE(Holds(Compared(Under("h"), &Compare::set_mod_index, changed)));
  EXPECT_FALSE(Holds(Compared(Under("h"), &Compare::set_version, 1)));
  EXPECT_TRUE(Holds(Compared(Under("h"), &Compare::set_version, 3, wire::Compare::LESS)));
  EXPECT_TRUE(Holds(Compared(Under("h"), &Compare::set_lease, 0)));
  EXPECT_TRUE(Holds(ValueIs(Under("h"), wire::Compare::GREATER_OR_EQUAL, "x")));
  EXPECT_TRUE(Holds(CountIs(Between("", ""), 3)));
  EXPECT_TRUE(Holds(Compared(Key("plain"), &Compare::set_version, 1)));
  EXPECT_TRUE(Holds(Compared(Key("plain"), &Compare::set_create_index, changed)));
}

TEST_F(RangeTransactionTest, AnEmptyRangeComparesAsZeroAndHasNoValue) {
  Must(PutCommand("b", "v"));
  for (const wire::KeyRange& range : {Key("a"), Under("a"), Between("c", "a"), Between("b", "b")}) {
    EXPECT_TRUE(Holds(Compared(range, &Compare::set_mod_index, 0)));
    EXPECT_FALSE(Holds(Compared(range, &Compare::set_version, 0, wire::Compare::GREATER)));
    EXPECT_TRUE(Holds(CountIs(range, 0)));
    EXPECT_FALSE(Holds(ValueIs(range, wire::Compare::EQUAL, "")));
    EXPECT_FALSE(Holds(ValueIs(range, wire::Compare::NOT_EQUAL, "v")));
  }
}

TEST_F(RangeTransactionTest, ReadsSeeEarlierWritesButNestedComparisonsDoNot) {
  Must(HistoryOnCommand(""));
  const raft::Index created = Must(Do({PutOp("b", "old"), PutOp("d"), PutOp("e"), PutOp("g")}));
  const wire::RangeTransactionResult result = Transact(Do({
      PutOp("z"),
      DeleteOp(Between("d", "f"), /*return_previous=*/true),
      PutOp("b", "new"),
      DeleteOp(Between("e", "f")),
      Nested(If({CountIs(Key("z"), 0), CountIs(Key("d"), 1)}, {PutOp("a")}, {PutOp("c")})),
      ReadOp(Between("", "")),
      ReadOp(Key("d")),
  }));
  ASSERT_EQ(result.results_size(), 7);
  EXPECT_EQ(result.results(0).count(), 0);
  EXPECT_EQ(KeysOf(result.results(1)), (Names{"d", "e"}));
  EXPECT_EQ(result.results(2).count(), 1);
  EXPECT_EQ(result.results(3).count(), 0);
  EXPECT_TRUE(result.results(4).transaction().succeeded());
  ASSERT_EQ(KeysOf(result.results(5)), (Names{"a", "b", "g", "z"}));
  const wire::ScanPage::Item& rewritten = result.results(5).items(1);
  EXPECT_EQ(rewritten.value(), "new");
  EXPECT_EQ(rewritten.create_index(), created);
  EXPECT_EQ(rewritten.version(), 2);
  EXPECT_EQ(result.results(6).count(), 0);
  EXPECT_EQ(AllKeys(), (Names{"a", "b", "g", "z"}));
  EXPECT_EQ(ChangesAt(db_->applied().index), (Names{"z", "d", "e", "b", "a"}));
}

TEST_F(RangeTransactionTest, ItemsDescribeTheLifetimeOfTheirKeys) {
  Must(GrantCommand(7));
  wire::RangeOperation expiring = PutOp("a");
  expiring.mutable_put()->set_ttl_us(5 * kSecond);
  Must(At(kSecond, Do({expiring, PutOp("b", "", 7)})));
  wire::Command attached = PutCommand("c", "");
  attached.mutable_put()->set_attach(true);
  Must(InSession(Must(OpenCommand(60 * kSecond)), 1, attached));
  const auto items = Transact(At(3 * kSecond, Do({ReadOp(Under(""))}))).results(0).items();
  ASSERT_EQ(items.size(), 3);
  EXPECT_EQ(items[0].ttl_us(), 3 * kSecond);
  EXPECT_EQ(items[0].version(), 0);  // the key has no history
  EXPECT_EQ(items[1].lease(), 7);
  EXPECT_FALSE(items[1].has_ttl_us());
  EXPECT_TRUE(items[2].attached());
  Must(Do({PutOp("a"), DeleteOp(Between("b", ""))}));
  EXPECT_EQ(CountRows("deadline/") + CountRows("lease/key/") + CountRows("session/attached/"), 0);
}

TEST_F(RangeTransactionTest, APutCanKeepTheValueOrTheLease) {
  Must(GrantCommand(7));
  Must(PutCommand("k", "first"));
  wire::RangeOperation keep_value = PutOp("k", "", 7);
  keep_value.mutable_put()->set_keep_value(true);
  EXPECT_EQ(Transact(Do({keep_value, ReadOp(Key("k"))})).results(1).items(0).value(), "first");
  wire::RangeOperation keep_lease = PutOp("k", "second");
  keep_lease.mutable_put()->set_keep_lease(true);
  keep_lease.mutable_put()->set_return_previous(true);
  EXPECT_EQ(Transact(Do({keep_lease})).results(0).items(0).value(), "first");
  EXPECT_EQ(HeadOf("k").lease, 7);
  Must(DeleteCommand("k"));
  EXPECT_EQ(OutcomeOf(Do({keep_value})), Outcome::kKeyNotFound);
  EXPECT_EQ(OutcomeOf(Do({keep_lease})), Outcome::kKeyNotFound);
}

TEST_F(RangeTransactionTest, ARefusalChangesNothing) {
  Must(PutCommand("a", "v"));
  const Operations writes = {DeleteOp(Key("a")), PutOp("b")};
  EXPECT_EQ(OutcomeOf(Do({Nested(Do(writes)), PutOp("c", "", 7)})), Outcome::kLeaseNotFound);
  EXPECT_EQ(OutcomeOf(Do({Nested(Do(writes)), ReadOp(Key("c"), 1)})), Outcome::kNoHistory);
  EXPECT_EQ(OutcomeOf(Do({Nested(Do(writes)), PutOp("b")})), Outcome::kRejected);
  EXPECT_EQ(AllKeys(), Names{"a"});
}

TEST_F(RangeTransactionTest, ReadsThePastBetweenTheFloorAndItsOwnIndex) {
  const raft::Index floor = Must(HistoryOnCommand("h"));
  const raft::Index then = Must(Do({PutOp("h1", "old"), PutOp("h2")}));
  Must(Do({PutOp("h1", "new"), DeleteOp(Key("h2")), PutOp("h3")}));
  const auto past = Transact(Do({PutOp("h0"), ReadOp(Under("h"), then), ReadOp(Key("h1"), then)}));
  EXPECT_EQ(KeysOf(past.results(1)), (Names{"h1", "h2"}));
  EXPECT_EQ(past.results(2).items(0).value(), "old");
  EXPECT_EQ(Transact(Do({ReadOp(Under("h"), floor)})).results(0).count(), 0);
  Must(Do({ReadOp(Under("h"), db_->applied().index)}));
  EXPECT_EQ(OutcomeOf(Do({ReadOp(Under("h"), db_->applied().index + 1)})), Outcome::kFutureIndex);
  EXPECT_EQ(OutcomeOf(Do({ReadOp(Between("h", ""), then)})), Outcome::kNoHistory);
  Must(CompactCommand(then + 1));
  const Applied compacted = Apply(If({Unchanged(Key("h1"), then)}));
  EXPECT_EQ(compacted.outcome, Outcome::kCompacted);
  EXPECT_EQ(compacted.have, then + 1);
}

TEST_F(RangeTransactionTest, UnchangedSinceNoticesEveryKindOfChange) {
  Must(HistoryOnCommand(""));
  const raft::Index since = Must(Do({PutOp("deleted"), PutOp("put"), PutOp("same")}));
  Must(Do({DeleteOp(Key("deleted")), PutOp("put"), PutOp("inserted"), PutOp("brief")}));
  Must(DeleteCommand("brief"));
  for (const std::string key : {"deleted", "put", "inserted", "brief", "same", "never"}) {
    const bool unchanged = key == "same" || key == "never";
    EXPECT_EQ(Holds(Unchanged(Key(key), since)), unchanged) << key;
    EXPECT_EQ(Holds(Unchanged(Under(key.substr(0, 1)), since)), unchanged) << key;
  }
  EXPECT_TRUE(Holds(Unchanged(Under(""), db_->applied().index)));
}

TEST_F(RangeTransactionTest, UnchangedSinceVisitsTheShorterOfTheRangeAndTheLaterChanges) {
  Must(HistoryOnCommand(""));
  Fill("a", 2'000);
  const raft::Index since = db_->applied().index;
  const std::vector<Compare> often(100, Unchanged(Under("a"), since));
  EXPECT_TRUE(Transact(If(often)).succeeded());
  // The search alternates, and finds the change in the changes or in the range.
  for (const std::size_t others : {0, 255, 256, 257, 768, 3'000}) {
    const raft::Index before = db_->applied().index;
    Fill("b", others);
    EXPECT_TRUE(Holds(Unchanged(Under("a"), before))) << others;
    Must(PutCommand(others % 2 == 0 ? "a1001999" : "a1000256", "v"));
    EXPECT_FALSE(Holds(Unchanged(Under("a"), before))) << others;
  }
  EXPECT_TRUE(Transact(If({100, Unchanged(Under("c"), since)})).succeeded());
}

TEST_F(RangeTransactionTest, LimitsTheVisitedKeys) {
  Fill("k", 1'000);
  std::vector<Compare> compares(wire::kMaxVisitedKeys / 1'000, CountIs(Under("k"), 1'000));
  EXPECT_TRUE(Transact(If(compares)).succeeded());
  EXPECT_EQ(OutcomeOf(If(compares, {PutOp("absent")})), Outcome::kTooMuchVisited);
  // Keys that the transaction has already deleted count again.
  compares.resize(compares.size() - 2);
  const wire::RangeOperation deletion = DeleteOp(Under("k"));
  EXPECT_EQ(OutcomeOf(If(compares, {deletion, deletion, ReadOp(Under("k"))})),
            Outcome::kTooMuchVisited);
  EXPECT_EQ(Transact(If(compares, {deletion, ReadOp(Under("k"))})).results(0).count(), 1'000);
  EXPECT_TRUE(AllKeys().empty());
}

TEST_F(RangeTransactionTest, LimitsTheVisitedBytes) {
  const raft::Index before = Must(HistoryOnCommand(""));
  Must(PutCommand("k", std::string((1 << 20) - 1, 'v')));
  const std::size_t fitting = wire::kMaxVisitedBytes >> 20;
  const std::vector<Compare> compares(fitting, CountIs(Under("k"), 1));
  EXPECT_TRUE(Transact(If(compares)).succeeded());
  EXPECT_EQ(OutcomeOf(If(compares, {ReadOp(Key("x"))})), Outcome::kTooMuchVisited);
  // A read of the past passes over the current record.
  for (const wire::KeyRange& range : {Key("k"), Under("k")}) {
    EXPECT_EQ(OutcomeOf(Do(Operations(fitting + 1, ReadOp(range, before)))),
              Outcome::kTooMuchVisited);
  }
}

TEST_F(RangeTransactionTest, CachesAResultOfTheLargestSizeAcrossARestart) {
  Must(Do({PutOp("a", std::string(wire::kMaxValueBytes + 1'000, 'v'))}));
  const wire::Command read = Do({ReadOp(Between("a", "c"))});
  std::string filler(500'000, 'v');
  Must(PutCommand("b", filler));
  filler.append(wire::kMaxRangeResultBytes - Transact(read).ByteSizeLong(), 'v');
  const wire::Command take = Do({DeleteOp(Between("a", "c"), /*return_previous=*/true)});
  Must(PutCommand("b", filler + 'v'));
  const Applied refused = Apply(take);
  EXPECT_EQ(refused.outcome, Outcome::kResultTooLarge);
  EXPECT_EQ(refused.have, wire::kMaxRangeResultBytes + 1);

  Must(PutCommand("b", filler));
  const wire::Command once = InSession(Must(OpenCommand(60 * kSecond)), 1, take);
  const Applied first = Apply(once);
  EXPECT_EQ(ResultOf(first).range_transaction().ByteSizeLong(), wire::kMaxRangeResultBytes);
  Must(PutCommand("a", "again"));
  Restart();
  const Applied second = Apply(once);
  EXPECT_TRUE(second.repeated);
  EXPECT_TRUE(second.result == first.result);
  EXPECT_EQ(Value("a"), "again");
}

TEST_F(RangeTransactionTest, NeedsPermissionForEveryPartOfBothBranches) {
  Must(AccessOnCommand());
  const auto allowed = [&](const std::string& user, const wire::Command& command) {
    return OutcomeOf(By(user, If({}, {}, {Nested(command)}))) == Outcome::kDone;
  };
  wire::RangeOperation swap = PutOp("a1");
  swap.mutable_put()->set_return_previous(true);
  for (const wire::Command& reads : {Do({swap}), Do({DeleteOp(Under("a"), true)}),
                                     Do({ReadOp(Key("a"))}), If({CountIs(Under("a"), 0)})}) {
    EXPECT_TRUE(allowed("a", reads));
    EXPECT_FALSE(allowed("blind", reads));
  }
  for (const wire::Command& writes : {Do({PutOp("a1")}), Do({DeleteOp(Under("a"))})}) {
    EXPECT_TRUE(allowed("blind", writes));
    EXPECT_FALSE(allowed("reader", writes));
  }
  EXPECT_FALSE(allowed("a", Do({DeleteOp(Between("a", "b0"))})));
  EXPECT_FALSE(allowed("a", Do({ReadOp(Between("a", ""))})));
  EXPECT_FALSE(allowed("stranger", Do({})));
}

TEST_F(RangeTransactionTest, HistoryCommandsNeedPermission) {
  Must(AccessOnCommand());
  EXPECT_EQ(OutcomeOf(By("a", HistoryOnCommand("a"))), Outcome::kDenied);
  Must(By("root", HistoryOnCommand("a")));
  EXPECT_EQ(OutcomeOf(By("b", CompactCommand(0))), Outcome::kDenied);
  EXPECT_EQ(OutcomeOf(By("reader", CompactCommand(0))), Outcome::kDenied);
  Must(By("a", CompactCommand(0)));
}

using OlderMemberTest = CommandTest;

TEST_F(OlderMemberTest, NewCommandsAreUnknownUntilEveryMemberSupportsThem) {
  SetFeatureVersion(feature::kHistory - 1);
  std::vector<wire::Command> commands = {Do({PutOp("k")}), HistoryOnCommand(""), CompactCommand(0),
                                         GrantCommand(7)};
  commands.emplace_back().mutable_maintain_history();
  commands.emplace_back().mutable_keep_lease()->set_id(7);
  commands.emplace_back().mutable_revoke_lease()->set_id(7);
  commands.emplace_back().mutable_expire_leases();
  const auto expect_unknown = [&] {
    const Outcome unknown = OutcomeOf(By("root", {}));
    for (const auto& command : commands) EXPECT_EQ(OutcomeOf(By("root", command)), unknown);
  };
  expect_unknown();
  wire::Command leased = PutCommand("k", "v");
  leased.mutable_put()->set_lease(7);
  EXPECT_TRUE(Apply(leased).found);  // as for any blind put
  EXPECT_EQ(db_->View()->Get("k").value().value_or(Record()).lease, 0);
  ASSERT_EQ(OutcomeOf(AccessOnCommand()), Outcome::kDone);
  expect_unknown();
  EXPECT_TRUE(db_->View()->RowNames("h", "m", 1).value().empty());
}

}  // namespace
}  // namespace quorate::storage::range_commands::range_transaction_test
