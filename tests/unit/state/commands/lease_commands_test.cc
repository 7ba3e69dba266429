// Leases on the real state machine.
#include <limits>

#include "storage/state/commands/features.h"
#include "storage/state/commands/leases/lease_page.h"
#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::range_commands::lease_commands_test {
namespace {

using Ids = std::vector<std::uint64_t>;

wire::Command KeepCommand(std::uint64_t id) {
  wire::Command command;
  command.mutable_keep_lease()->set_id(id);
  return command;
}

wire::Command RevokeCommand(std::uint64_t id) {
  wire::Command command;
  command.mutable_revoke_lease()->set_id(id);
  return command;
}

wire::Command ExpireLeasesAt(std::uint64_t stamp_us) {
  wire::Command command;
  command.mutable_expire_leases();
  return At(stamp_us, command);
}

wire::Command ExpireKeysAt(std::uint64_t stamp_us) {
  wire::Command command;
  command.mutable_expire();
  return At(stamp_us, command);
}

wire::Command LeasedPut(const std::string& key, std::uint64_t lease,
                        const std::string& value = "1") {
  wire::Command command = PutCommand(key, value);
  command.mutable_put()->set_lease(lease);
  return command;
}

wire::Command TouchCommand(const std::string& key, std::uint64_t ttl_us) {
  wire::Command command;
  command.mutable_touch()->set_key(key);
  command.mutable_touch()->set_ttl_us(ttl_us);
  return command;
}

class LeaseCommandTest : public RangeCommandTest {
 protected:
  bool DueAt(std::uint64_t clock_us) { return db_->DueAt(clock_us, 1).leases; }
  std::uint64_t Revoke(std::uint64_t id) { return ResultOf(Apply(RevokeCommand(id))).deleted(); }

  Outcome Read(const wire::LeaseRequest& request, const std::string& user) {
    page_.Clear();
    return ReadLeasePage(*db_->View(), {request, db_->access().get(), user, 4 * kSecond}, page_)
        .value();
  }
  Ids Listed(const std::string& user = "") {
    Ids ids;
    wire::LeaseRequest request;
    do {
      EXPECT_EQ(Read(request, user), Outcome::kDone);
      for (const wire::LeasePage::Lease& lease : page_.leases()) ids.push_back(lease.id());
      request.set_after_id(page_.next_id());
    } while (page_.next_id() != 0);
    return ids;
  }
  Names AttachedKeys(std::uint64_t id, const std::string& user = "") {
    Names keys;
    wire::LeaseRequest request;
    request.set_id(id);
    request.set_with_keys(true);
    do {
      EXPECT_EQ(Read(request, user), Outcome::kDone);
      keys.insert(keys.end(), page_.keys().begin(), page_.keys().end());
      request.set_after_key(page_.next_key());
    } while (!page_.next_key().empty());
    return keys;
  }

  wire::LeasePage page_;
};

TEST_F(LeaseCommandTest, GrantsChosenAndGeneratedIds) {
  const std::uint64_t generated = (std::uint64_t{1} << 62) + db_->applied().index + 3;
  Must(GrantCommand(generated, wire::kMinLeaseTtlUs));
  Must(GrantCommand(generated + 1, wire::kMaxLeaseTtlUs));
  const wire::WriteResult granted = ResultOf(Apply(GrantCommand(0)));
  EXPECT_EQ(granted.lease(), generated + 2);
  EXPECT_EQ(granted.ttl_us(), 10 * kSecond);
  EXPECT_EQ(OutcomeOf(GrantCommand(generated)), Outcome::kLeaseExists);
  EXPECT_EQ(OutcomeOf(GrantCommand(1, wire::kMinLeaseTtlUs - 1)), Outcome::kRejected);
  EXPECT_EQ(OutcomeOf(GrantCommand(1, wire::kMaxLeaseTtlUs + 1)), Outcome::kRejected);
}

TEST_F(LeaseCommandTest, ExpiresAtItsRenewedDeadlineAfterARestart) {
  const std::uint64_t id = std::numeric_limits<std::uint64_t>::max();
  Must(At(kSecond, By("owner", GrantCommand(id))));
  Must(Do({PutOp("a", "", id), PutOp("\xff", "", id), PutOp("other")}));
  EXPECT_TRUE(DueAt(11 * kSecond));
  EXPECT_EQ(ResultOf(Apply(At(12 * kSecond, KeepCommand(id)))).ttl_us(), 10 * kSecond);
  Must(At(15 * kSecond, LeasedPut("b", id)));  // a write does not renew the lease
  Restart();
  EXPECT_EQ(Listed(), Ids{id});
  EXPECT_FALSE(DueAt(22 * kSecond - 1));
  Must(ExpireLeasesAt(22 * kSecond - 1));
  EXPECT_EQ(db_->sessions().leases, 1);
  EXPECT_TRUE(DueAt(22 * kSecond));
  Must(ExpireLeasesAt(22 * kSecond));
  EXPECT_EQ(AllKeys(), Names{"other"});
  EXPECT_EQ(CountRows("lease/"), 0);
  EXPECT_FALSE(DueAt(99 * kSecond));
  for (const wire::Command& late : {KeepCommand(id), RevokeCommand(id), LeasedPut("a", id)}) {
    EXPECT_EQ(OutcomeOf(late), Outcome::kLeaseNotFound);
  }
}

TEST_F(LeaseCommandTest, OnlyKeysThatAreStillAttachedEndWithIt) {
  Must(GrantCommand(1));
  Must(GrantCommand(2));
  for (const char* key :
       {"append", "blind", "cas", "increment", "moved", "range", "session", "touch", "ttl"}) {
    Must(LeasedPut(key, 1));
  }
  Must(AppendCommand("append", "x"));
  Must(IncrementCommand("increment", 1));
  Must(TouchCommand("touch", 0));
  Must(PutCommand("blind", "v"));
  Must(LeasedPut("moved", 2));
  wire::Command command;
  command.mutable_compare_and_set()->set_key("cas");
  command.mutable_compare_and_set()->set_expected_value("1");
  Must(command);
  command.mutable_delete_range()->set_first("range");
  command.mutable_delete_range()->set_max_keys(1);
  Must(command);
  command = PutCommand("ttl", "v");
  command.mutable_put()->set_ttl_us(kSecond);
  Must(command);
  command = PutCommand("session", "v");
  command.mutable_put()->set_attach(true);
  Must(InSession(Must(OpenCommand(60 * kSecond)), 1, command));
  EXPECT_EQ(AttachedKeys(1), (Names{"append", "increment", "touch"}));
  EXPECT_EQ(Revoke(1), 3);
  EXPECT_EQ(AllKeys(), (Names{"blind", "cas", "moved", "session", "ttl"}));
  EXPECT_EQ(CountRows("lease/key/"), 1);
}

TEST_F(LeaseCommandTest, ALeaseReplacesATtlOrASessionAndCannotBeCombinedWithThem) {
  Must(GrantCommand(1));
  const std::uint64_t session = Must(OpenCommand(60 * kSecond));
  wire::Command expiring = LeasedPut("ttl", 1);
  expiring.mutable_put()->set_ttl_us(kSecond);
  wire::Command attached = LeasedPut("session", 1);
  attached.mutable_put()->set_attach(true);
  EXPECT_EQ(OutcomeOf(expiring), Outcome::kRejected);
  EXPECT_EQ(OutcomeOf(InSession(session, 1, attached)), Outcome::kRejected);
  expiring.mutable_put()->clear_lease();
  attached.mutable_put()->clear_lease();
  Must(expiring);
  Must(InSession(session, 2, attached));
  Must(LeasedPut("ttl", 1));
  Must(InSession(session, 3, LeasedPut("session", 1)));
  EXPECT_EQ(CountRows("deadline/") + CountRows("session/attached/"), 0);
  wire::Command close;
  close.mutable_close_session()->set_id(session);
  Must(close);
  Must(ExpireKeysAt(2 * kSecond));
  EXPECT_EQ(AttachedKeys(1), (Names{"session", "ttl"}));
}

TEST_F(LeaseCommandTest, ATouchedKeyEndsWithItsTtlOrItsLeaseWhicheverIsFirst) {
  Must(GrantCommand(1));
  Must(Do({PutOp("early", "", 1), PutOp("late", "", 1)}));
  Must(TouchCommand("early", kSecond));
  Must(TouchCommand("late", 60 * kSecond));
  Must(ExpireKeysAt(kSecond));
  EXPECT_EQ(AllKeys(), Names{"late"});
  Must(PutCommand("early", "again"));
  Must(ExpireLeasesAt(10 * kSecond));
  EXPECT_EQ(AllKeys(), Names{"early"});
  EXPECT_EQ(CountRows("deadline/") + CountRows("lease/"), 0);
}

TEST_F(LeaseCommandTest, TransactionsAndCompareAndSetAttachKeysOrChangeNothing) {
  wire::Command transaction;
  *transaction.mutable_transaction()->add_then()->mutable_put() = PutCommand("a", "v").put();
  *transaction.mutable_transaction()->add_then()->mutable_put() = LeasedPut("b", 1).put();
  transaction.mutable_transaction()->add_then()->mutable_append()->set_key("b");
  wire::Command set;
  set.mutable_compare_and_set()->set_key("c");
  set.mutable_compare_and_set()->set_mod_index(0);
  set.mutable_compare_and_set()->set_lease(1);
  EXPECT_EQ(OutcomeOf(transaction), Outcome::kLeaseNotFound);
  EXPECT_EQ(OutcomeOf(set), Outcome::kLeaseNotFound);
  EXPECT_TRUE(AllKeys().empty());
  Must(GrantCommand(1));
  Must(transaction);
  Must(set);
  EXPECT_EQ(AttachedKeys(1), (Names{"b", "c"}));
}

TEST_F(LeaseCommandTest, HistoryKeepsTheLeaseAndItsEnd) {
  Must(GrantCommand(1));
  const raft::Index created = Must(LeasedPut("b", 1));
  Must(HistoryOnCommand(""));
  Must(LeasedPut("a", 1));
  Must(LeasedPut("b", 1));
  Must(LeasedPut("blind", 1));
  const raft::Index before = Must(PutCommand("blind", "v"));
  EXPECT_EQ(ChangesAt(Must(ExpireLeasesAt(10 * kSecond))), (Names{"a", "b"}));
  EXPECT_EQ(
      GetAsOf(*db_->View(), "b", before).value().record.value_or(Record()),
      (Record{{.mod_index = before - 2, .create_index = created, .version = 2, .lease = 1}, "1"}));
  EXPECT_EQ(HeadOf("blind").version, 2);
}

TEST_F(LeaseCommandTest, ASessionExecutesLeaseCommandsOnce) {
  const std::uint64_t session = Must(OpenCommand(60 * kSecond));
  const wire::Command grant = InSession(session, 1, GrantCommand(0));
  const std::uint64_t id = ResultOf(Apply(grant)).lease();
  const wire::Command missing = InSession(session, 2, KeepCommand(5));
  EXPECT_EQ(OutcomeOf(missing), Outcome::kLeaseNotFound);
  Must(GrantCommand(5));
  Restart();
  EXPECT_EQ(ResultOf(Apply(grant)).lease(), id);
  EXPECT_EQ(OutcomeOf(missing), Outcome::kLeaseNotFound);
  EXPECT_EQ(Listed(), (Ids{5, id}));
  EXPECT_EQ(OutcomeOf(InSession(session, 3, ExpireLeasesAt(1))), Outcome::kRejected);
}

TEST_F(LeaseCommandTest, KeysBeyondTheVisitLimitAreDeletedInAFurtherStep) {
  Must(GrantCommand(1));
  Fill("k", wire::kMaxVisitedKeys, 1);
  Must(LeasedPut("last", 1));
  EXPECT_EQ(Revoke(1), wire::kMaxVisitedKeys);
  EXPECT_EQ(db_->sessions().leases, 0);
  EXPECT_EQ(db_->sessions().ending_leases, 1);
  EXPECT_TRUE(Listed().empty());
  EXPECT_EQ(OutcomeOf(KeepCommand(1)), Outcome::kLeaseNotFound);
  EXPECT_EQ(OutcomeOf(LeasedPut("a", 1)), Outcome::kLeaseNotFound);
  EXPECT_EQ(OutcomeOf(GrantCommand(1)), Outcome::kLeaseExists);
  Must(IncrementCommand("last", 1));
  EXPECT_TRUE(DueAt(0));
  Must(ExpireLeasesAt(1));
  EXPECT_EQ(Value("last"), Value("absent"));
  EXPECT_EQ(db_->sessions().ending_leases, 0);
  Must(GrantCommand(1));
}

TEST_F(LeaseCommandTest, ListsAndExpiresManyLeasesInSteps) {
  std::vector<wire::Command> grants;
  for (std::uint64_t id = 1; id <= 1'001; ++id) grants.push_back(GrantCommand(id));
  ApplyAll(grants);
  Fill("k", 1'001, 1);
  EXPECT_EQ(Listed().size(), 1'001);
  EXPECT_EQ(AttachedKeys(1).size(), 1'001);
  EXPECT_EQ(page_.leases(0).remaining_us(), 6 * kSecond);
  Must(ExpireLeasesAt(10 * kSecond));
  EXPECT_EQ(Listed(), Ids{1'001});
  EXPECT_TRUE(DueAt(10 * kSecond));
}

TEST_F(LeaseCommandTest, OthersNeedWritePermissionOnAllItsKeys) {
  Must(AccessOnCommand());
  EXPECT_EQ(OutcomeOf(By("reader", GrantCommand(1))), Outcome::kDenied);
  Must(By("a", GrantCommand(1)));
  EXPECT_EQ(OutcomeOf(By("reader", KeepCommand(1))), Outcome::kDenied);
  Must(By("a", Do({PutOp("a/1", "", 1), PutOp("a/2", "", 1)})));
  for (const wire::Command& use :
       {KeepCommand(1), RevokeCommand(1), LeasedPut("b", 1), Do({PutOp("b", "", 1)})}) {
    EXPECT_EQ(OutcomeOf(By("b", use)), Outcome::kDenied);
  }
  Must(By("blind", KeepCommand(1)));
  Must(By("both", LeasedPut("b", 1)));
  EXPECT_EQ(OutcomeOf(By("blind", KeepCommand(1))), Outcome::kDenied);
  // The owner may still use the lease, but may not delete the other user's key with it.
  Must(By("a", KeepCommand(1)));
  Must(By("a", LeasedPut("a/3", 1)));
  EXPECT_EQ(OutcomeOf(By("a", RevokeCommand(1))), Outcome::kDenied);
  Must(By("b", PutCommand("b", "detached")));
  Must(By("a", RevokeCommand(1)));
  EXPECT_EQ(AllKeys(), Names{"b"});
}

TEST_F(LeaseCommandTest, UsersListOnlyLeasesThatTheyMayUseAndKeysThatTheyMayRead) {
  Must(AccessOnCommand());
  Must(By("b", GrantCommand(1)));
  Must(By("b", GrantCommand(2)));
  Must(By("root", Do({PutOp("a", "", 1), PutOp("b", "", 1), PutOp("a2", "", 2)})));
  EXPECT_EQ(Listed("b"), (Ids{1, 2}));
  EXPECT_EQ(page_.leases(0).owner(), "b");
  EXPECT_EQ(Listed("a"), Ids{2});
  EXPECT_EQ(Listed("reader"), Ids{});
  EXPECT_EQ(AttachedKeys(1, "b"), Names{"b"});
  EXPECT_EQ(AttachedKeys(1, "both"), (Names{"a", "b"}));
  EXPECT_EQ(AttachedKeys(2, "blind"), Names{});
  wire::LeaseRequest request;
  request.set_id(1);
  EXPECT_EQ(Read(request, "stranger"), Outcome::kDenied);
  EXPECT_EQ(Read(request, "reader"), Outcome::kDone);
  EXPECT_EQ(page_.leases(0).owner(), "");
  request.set_id(3);
  EXPECT_EQ(Read(request, "root"), Outcome::kLeaseNotFound);
}

// The rules of feature version 12. tests/property/work_property_test.cc covers the visit limits.
class BoundedLeaseTest : public LeaseCommandTest {
 protected:
  void SetUp() override {
    LeaseCommandTest::SetUp();
    SetFeatureVersion(feature::kBoundedWork);
  }
};

TEST_F(BoundedLeaseTest, AnEmptyLeaseIsOnlyForUsersWhoMayWriteAllThatItsOwnerMay) {
  Must(AccessOnCommand());
  Must(By("a", GrantCommand(1)));
  Must(By("root", GrantCommand(2)));
  for (const std::uint64_t id : {1U, 2U}) {
    for (const wire::Command& use : {KeepCommand(id), RevokeCommand(id), LeasedPut("b", id)}) {
      EXPECT_EQ(OutcomeOf(By("b", use)), Outcome::kDenied);
    }
  }
  Must(By("blind", LeasedPut("a/1", 1)));
  Must(By("root", LeasedPut("b/1", 2)));
  Must(By("b", LeasedPut("b/2", 2)));
  Must(By("b", KeepCommand(2)));
  Must(By("b", RevokeCommand(2)));
}

TEST_F(BoundedLeaseTest, HoldsOnlyKeysThatItsOwnerMayWrite) {
  Must(AccessOnCommand());
  Must(By("b", GrantCommand(1)));
  Must(By("both", LeasedPut("b", 1)));
  for (const char* user : {"a", "both", "root"}) {
    EXPECT_EQ(OutcomeOf(By(user, LeasedPut("a", 1))), Outcome::kDenied);
    EXPECT_EQ(OutcomeOf(By(user, Do({PutOp("b2", "", 1), PutOp("a", "", 1)}))), Outcome::kDenied);
  }
  Must(By("b", RevokeCommand(1)));
}

TEST_F(BoundedLeaseTest, AGrantDoesNotWalkOverTakenIds) {
  const std::uint64_t first = (std::uint64_t{1} << 62) + db_->applied().index + 51;
  for (std::uint64_t i = 0; i < 50; ++i) Must(GrantCommand(first + i));
  const Applied granted = Apply(GrantCommand(0));
  EXPECT_EQ(ResultOf(granted).lease() >> 62, 1);
  EXPECT_EQ(granted.work.rows_read, 2);
}

TEST_F(BoundedLeaseTest, WritesThatReadTheRecordRemoveItsRow) {
  Must(HistoryOnCommand("h"));
  Must(GrantCommand(1));
  Must(Do({PutOp("h1", "", 1), PutOp("h2", "", 1), PutOp("range", "", 1), PutOp("ttl", "", 1)}));
  Must(PutCommand("h1", "v"));
  wire::Command command;
  command.mutable_transaction()->add_then()->mutable_put()->set_key("h2");
  Must(command);
  command.mutable_delete_range()->set_first("range");
  command.mutable_delete_range()->set_max_keys(1);
  Must(command);
  Must(TouchCommand("ttl", kSecond));
  Must(ExpireKeysAt(kSecond));
  EXPECT_EQ(CountRows("lease/key/"), 0);
}

TEST_F(BoundedLeaseTest, AKeyComparesAsVersionOneAfterHistoryIsSwitchedOff) {
  Must(HistoryOnCommand(""));
  Must(PutCommand("k", "1"));
  const raft::Index written = Must(PutCommand("k", "2"));
  wire::Command off;
  off.mutable_change_history()->set_disable(true);
  Must(off);
  EXPECT_TRUE(Holds(Compared(Key("k"), &wire::RangeCompare::set_version, 1)));
  EXPECT_TRUE(Holds(Compared(Under("k"), &wire::RangeCompare::set_create_index, written)));
  SetFeatureVersion(feature::kHistory);
  EXPECT_TRUE(Holds(Compared(Key("k"), &wire::RangeCompare::set_version, 2)));
}

}  // namespace
}  // namespace quorate::storage::range_commands::lease_commands_test
