// Guard keys: a session's write is executed only while its lock's key is attached to the session.
#include "storage/state/commands/features.h"
#include "tests/unit/state/storage_command_test.h"

namespace quorate::storage::storage_guard_test {
namespace {

class GuardTest : public CommandTest {
 protected:
  // Opens a session that holds "lock". Its next seq is 2.
  std::uint64_t Acquire() {
    const std::uint64_t session = Apply(OpenCommand(10'000'000)).index;
    wire::Command take = Guarded(session, 1, PutCommand("lock", ""), "");
    take.mutable_put()->set_attach(true);
    EXPECT_EQ(OutcomeOf(take), Outcome::kDone);
    return session;
  }
  static wire::Command Guarded(std::uint64_t session, std::uint64_t seq, wire::Command command,
                               const std::string& key = "lock") {
    command.mutable_session()->set_id(session);
    command.mutable_session()->set_seq(seq);
    command.mutable_session()->set_guard_key(key);
    return command;
  }
};

TEST_F(GuardTest, WritesStopAtTheEntryThatDeletesTheKey) {
  SetFeatureVersion(feature::kGuardedWrites);
  const std::uint64_t session = Acquire();
  const auto applied =
      ApplyAll({Guarded(session, 2, PutCommand("k", "held")), DeleteCommand("lock"),
                Guarded(session, 3, PutCommand("k", "lost"))});
  EXPECT_EQ(applied[0].outcome, Outcome::kDone);
  EXPECT_EQ(applied[2].outcome, Outcome::kLockLost);
  EXPECT_EQ(Value("k"), "held");
}

TEST_F(GuardTest, AKeyThatWasOverwrittenOrTakenDoesNotCount) {
  SetFeatureVersion(feature::kGuardedWrites);
  const std::uint64_t first = Acquire();
  const std::uint64_t second = Acquire();
  EXPECT_EQ(OutcomeOf(Guarded(first, 2, IncrementCommand("n", 1))), Outcome::kLockLost);
  EXPECT_EQ(OutcomeOf(Guarded(second, 2, IncrementCommand("n", 1))), Outcome::kDone);
  Apply(PutCommand("lock", ""));
  EXPECT_EQ(OutcomeOf(Guarded(second, 3, IncrementCommand("n", 1))), Outcome::kLockLost);
  EXPECT_EQ(Value("n"), "1");
}

TEST_F(GuardTest, ARevisionTellsTheAcquisitionsOfOneSessionApart) {
  for (const std::uint32_t version : {feature::kGuardRevisions - 1, feature::kGuardRevisions}) {
    SetFeatureVersion(version);
    const std::uint64_t session = Acquire();
    const std::uint64_t first = db_->applied().index;
    wire::Command again = Guarded(session, 2, PutCommand("lock", ""), "");
    again.mutable_put()->set_attach(true);
    const std::uint64_t second = Apply(again).index;
    const auto fenced = [&](std::uint64_t seq, std::uint64_t revision) {
      wire::Command command = Guarded(session, seq, PutCommand("k", "v"));
      command.mutable_session()->set_guard_revision(revision);
      return OutcomeOf(command);
    };
    EXPECT_EQ(fenced(3, first),
              version < feature::kGuardRevisions ? Outcome::kDone : Outcome::kLockLost);
    EXPECT_EQ(fenced(4, second), Outcome::kDone);
  }
}

TEST_F(GuardTest, RetriesGetTheOriginalResultAfterARestart) {
  SetFeatureVersion(feature::kGuardedWrites);
  const std::uint64_t session = Acquire();
  const wire::Command executed = Guarded(session, 2, IncrementCommand("n", 1));
  const wire::Command rejected = Guarded(session, 3, IncrementCommand("n", 1));
  ApplyAll({executed, DeleteCommand("lock"), rejected});
  Restart();
  const auto again = ApplyAll({executed, rejected, Guarded(session, 4, PutCommand("n", "9"))});
  EXPECT_TRUE(again[0].repeated && again[1].repeated);
  EXPECT_EQ(ResultOf(again[0]).value(), "1");
  EXPECT_EQ(again[1].outcome, Outcome::kLockLost);
  EXPECT_EQ(again[2].outcome, Outcome::kLockLost);
  EXPECT_EQ(Value("n"), "1");
}

TEST_F(GuardTest, TheEventLoopChecksTheGuardOfAPut) {
  SetFeatureVersion(feature::kGuardedWrites);
  const std::string put = Guarded(Acquire(), 2, PutCommand("k", "v")).SerializeAsString();
  Apply(DeleteCommand("lock"));
  const raft::Entry entry{3, db_->applied().index + 1, raft::EntryKind::kCommand, Bytes::Copy(put)};
  EXPECT_EQ(db_->ApplyAtOnce({&entry, 1}).at(0).outcome, Outcome::kLockLost);
}

TEST_F(GuardTest, TheKeyIsIgnoredWhileAnOlderMemberWouldIgnoreIt) {
  SetFeatureVersion(feature::kGuardedWrites - 1);
  const std::uint64_t session = Acquire();
  Apply(DeleteCommand("lock"));
  EXPECT_EQ(OutcomeOf(Guarded(session, 2, PutCommand("k", "v"))), Outcome::kDone);
  SetFeatureVersion(feature::kGuardedWrites);
  EXPECT_EQ(OutcomeOf(Guarded(session, 3, PutCommand("k", "v"))), Outcome::kLockLost);
}

TEST_F(GuardTest, TheKeyNeedsReadPermission) {
  SetFeatureVersion(feature::kGuardedWrites);
  Apply(PutCommand("secret", "value"));
  wire::Command policy;
  wire::ChangeAccess& change = *policy.mutable_change_access();
  change.set_enforced(true);
  for (const char* name : {"root", "shop"}) {
    change.add_roles()->set_name(name);
    wire::User& user = *change.add_users();
    user.set_name(name);
    user.add_roles(name);
  }
  change.mutable_roles(0)->set_administers(true);
  wire::Grant& grant = *change.mutable_roles(1)->add_grants();
  grant.set_prefix("shop/");
  grant.set_read(true);
  grant.set_write(true);
  ASSERT_EQ(OutcomeOf(policy), Outcome::kDone);

  const auto as_shop = [this](wire::Command command) {
    command.set_user("shop");
    return Apply(command);
  };
  const std::uint64_t session = as_shop(OpenCommand(10'000'000)).index;
  const wire::Command put = PutCommand("shop/k", "v");
  const Applied present = as_shop(Guarded(session, 1, put, "secret"));
  EXPECT_EQ(present.outcome, Outcome::kDenied);
  EXPECT_EQ(present.work.bytes_read, 0U);
  EXPECT_EQ(as_shop(Guarded(session, 2, put, "absent")).outcome, Outcome::kDenied);
  EXPECT_EQ(as_shop(Guarded(session, 3, put, "shop/lock")).outcome, Outcome::kLockLost);
}

}  // namespace
}  // namespace quorate::storage::storage_guard_test
