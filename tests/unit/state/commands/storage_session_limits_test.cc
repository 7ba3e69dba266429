// Sessions at their limits: the highest seq, the share of each user, and revocation.
#include <gtest/gtest.h>

#include "client/proto/limits.h"
#include "storage/state/commands/sessions/response_ledger.h"
#include "storage/state/commands/sessions/session_usage.h"
#include "storage/state/db/engine.h"
#include "storage/state/ordered_number.h"
#include "tests/unit/state/storage_command_test.h"

namespace quorate::storage::storage_session_limits_test {
namespace {

constexpr std::uint64_t kHighestSeq = ~std::uint64_t{0};

wire::Command As(const std::string& user, wire::Command command) {
  command.set_user(user);
  return command;
}

wire::Command CloseCommand(std::uint64_t id) {
  wire::Command command;
  command.mutable_close_session()->set_id(id);
  return command;
}

wire::Command InSession(std::uint64_t id, std::uint64_t seq, wire::Command command) {
  command.mutable_session()->set_id(id);
  command.mutable_session()->set_seq(seq);
  return command;
}

class SessionLimits : public CommandTest {
 protected:
  // "root" is an administrator. "shop" and "blog" may write everything.
  void EnforceUsers() {
    wire::Command command;
    wire::ChangeAccess& change = *command.mutable_change_access();
    change.set_enforced(true);
    for (const std::string name : {"root", "shop", "blog"}) {
      wire::User& user = *change.add_users();
      user.set_name(name);
      user.add_roles(name);
      wire::Role& role = *change.add_roles();
      role.set_name(name);
      role.set_administers(name == "root");
      role.add_grants()->set_write(true);
    }
    ASSERT_EQ(OutcomeOf(command), Outcome::kDone);
  }
  Applied OpenAs(const std::string& user) {
    return Apply(As(user, OpenCommand(wire::kMaxSessionTtlUs)));
  }
  std::size_t OpenUntilRejected(const std::string& user) {
    std::size_t opened = 0;
    while (OpenAs(user).outcome == Outcome::kDone) ++opened;
    return opened;
  }
  // Applies the EndSessions commands that a leader would propose.
  void FinishEndedSessions() {
    while (db_->sessions().ending > 0) {
      wire::Command command;
      for (const std::uint64_t id : db_->DueAt(0, 1000).sessions) {
        command.mutable_end_sessions()->add_id(id);
      }
      Apply(command);
    }
  }
};

TEST_F(SessionLimits, TheHighestSeqLeavesNoRowBehind) {
  const std::uint64_t id = OpenAs("").index;
  Apply(PutCommand("k", std::string(100, 'x')));
  wire::Command put = PutCommand("k", "v");
  put.mutable_put()->set_return_previous(true);
  ASSERT_GT(Apply(InSession(id, kHighestSeq, put)).result.size(), 64U);
  ASSERT_EQ(OutcomeOf(CloseCommand(id)), Outcome::kDone);
  ASSERT_TRUE(db_->Flush());
  db_.reset();
  const auto engine = OpenEngineToRead(root_ / "db", {});
  const std::unique_ptr<rocksdb::Iterator> row(
      (*engine)->db->NewIterator({}, (*engine)->meta.get()));
  row->Seek("session/result/");
  EXPECT_FALSE(row->Valid());
}

TEST_F(SessionLimits, ARowThatAnEarlierReleaseLeftBehindIsRemoved) {
  Apply(PutCommand("k", "v"));
  ASSERT_TRUE(db_->Flush());
  db_.reset();
  std::string orphan = "session/result/";
  AppendOrdered(orphan, 5);
  AppendOrdered(orphan, kHighestSeq);
  {
    const auto engine = OpenEngine(root_ / "db", {});
    rocksdb::WriteOptions write;
    write.disableWAL = true;
    ASSERT_TRUE((*engine)->db->Put(write, (*engine)->meta.get(), orphan, "a long result").ok());
    ASSERT_TRUE((*engine)->db->Flush({}, (*engine)->meta.get()).ok());
  }
  ASSERT_NO_FATAL_FAILURE(Open());
  EXPECT_EQ(Value("k"), "v");
  Apply(PutCommand("k", "w"));
  ASSERT_TRUE(db_->Flush());
  db_.reset();
  const auto engine = OpenEngineToRead(root_ / "db", {});
  std::string value;
  EXPECT_TRUE((*engine)->db->Get({}, (*engine)->meta.get(), orphan, &value).IsNotFound());
}

TEST_F(SessionLimits, OneUserLeavesSessionsForTheOthers) {
  SetFeatureVersion(8);
  EnforceUsers();
  EXPECT_EQ(OpenUntilRejected("shop"), 7920U);
  Restart();
  const Applied rejected = OpenAs("shop");
  EXPECT_EQ(rejected.outcome, Outcome::kUserSessionLimit);
  EXPECT_EQ(rejected.have, 7920U);
  EXPECT_EQ(OpenUntilRejected("blog"), 1584U);
  EXPECT_EQ(OpenAs("root").outcome, Outcome::kDone);

  wire::Command revoke;
  revoke.mutable_revoke_sessions()->set_owner("shop");
  EXPECT_EQ(OutcomeOf(As("blog", revoke)), Outcome::kDenied);
  EXPECT_EQ(ResultOf(Apply(As("root", revoke))).deleted(), 7920U);
  Restart();
  EXPECT_EQ(db_->sessions().open, 1585U);
  FinishEndedSessions();
  EXPECT_EQ(OpenAs("shop").outcome, Outcome::kDone);
}

TEST_F(SessionLimits, TheNewRulesWaitForEveryMember) {
  SetFeatureVersion(7);
  EnforceUsers();
  const std::uint64_t id = OpenAs("shop").index;
  EXPECT_EQ(OpenUntilRejected("shop"), wire::kMaxSessions - 1);
  EXPECT_EQ(OutcomeOf(As("root", CloseCommand(id))), Outcome::kSessionExpired);
  SetFeatureVersion(8);
  EXPECT_EQ(OutcomeOf(As("blog", CloseCommand(id))), Outcome::kSessionExpired);
  EXPECT_EQ(OutcomeOf(As("root", CloseCommand(id))), Outcome::kDone);
}

TEST_F(SessionLimits, RemovingAUserEndsItsSessionsAndLocks) {
  SetFeatureVersion(8);
  EnforceUsers();
  wire::Command lock = PutCommand("lock", "shop");
  lock.mutable_put()->set_attach(true);
  Apply(As("shop", InSession(OpenAs("shop").index, 1, lock)));
  OpenAs("blog");
  ASSERT_EQ(Value("lock"), "shop");
  wire::Command remove;
  remove.mutable_change_access()->add_removed_users("shop");
  ASSERT_EQ(OutcomeOf(As("root", remove)), Outcome::kDone);
  Restart();
  FinishEndedSessions();
  EXPECT_EQ(db_->sessions().open, 1U);
  EXPECT_EQ(Value("lock"), "(none)");
}

TEST(SessionUsage, OneUserLeavesResponseMemoryForTheOthers) {
  SessionUsage usage;
  const auto shop = usage.AddSession("shop", kMaxTotalResponseBytes / 5 * 4);
  const auto blog = usage.AddSession("blog", 0);
  EXPECT_FALSE(usage.MayCacheResponse(shop, Share::kLimited));
  EXPECT_TRUE(usage.MayCacheResponse(shop, Share::kUnlimited));
  EXPECT_TRUE(usage.MayCacheResponse(blog, Share::kLimited));
  usage.RemoveResponseBytes(shop, kMaxTotalResponseBytes / 2);
  EXPECT_TRUE(usage.MayCacheResponse(shop, Share::kLimited));
}

TEST(ResponseLedger, SumsByUserAndFindsTheLargestHolder) {
  ResponseLedger ledger;
  ledger.Set(1, "", {100'000, 96});
  ledger.Set(1, "shop", {100'000, 96});
  ledger.Set(2, "shop", {50'000, 96});
  EXPECT_EQ(ledger.HeldBy("shop", 0).own.in_memory, 192U);
  EXPECT_EQ(ledger.HeldBy("blog", 1).own.stored, 0U);
  EXPECT_EQ(ledger.HeldBy("blog", 1).largest_stored, 150'000U);
  EXPECT_EQ(ledger.HeldBy("", 2).own.stored, 50'000U);
  EXPECT_EQ(ledger.HeldBy("", 2).largest_stored, 100'000U);
  ledger.Remove(1);
  EXPECT_EQ(ledger.HeldBy("blog", 0).largest_stored, 50'000U);
}

}  // namespace
}  // namespace quorate::storage::storage_session_limits_test
