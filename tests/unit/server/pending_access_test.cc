// Permissions that a node must not use yet, and replies to users who may not read.
#include "src/server/auth/pending_access.h"

#include <gtest/gtest.h>

#include <boost/asio/executor_work_guard.hpp>
#include <optional>
#include <string>

#include "client/tls/password.h"
#include "src/server/auth/password_authenticator.h"
#include "src/server/auth/redaction.h"
#include "storage/state/commands/access_control.h"

namespace quorate::server::pending_access_test {
namespace {

// The user "shop" may write everything, and read below "open/".
storage::AccessPolicy ShopAccess() {
  storage::AccessPolicy access;
  access.enforced = true;
  access.users["shop"].add_roles("clerk");
  access.roles["clerk"].add_grants()->set_write(true);
  wire::Grant& open = *access.roles["clerk"].add_grants();
  open.set_prefix("open/");
  open.set_read(true);
  return access;
}

class PendingAccessTest : public testing::Test {
 protected:
  void Append(raft::Term term, const std::string& command) {
    log_.Append({term, log_.last() + 1, raft::EntryKind::kCommand, Bytes::Copy(command)});
  }
  static std::string RemoveUser(const std::string& name) {
    wire::Command command;
    command.mutable_change_access()->add_removed_users(name);
    return command.SerializeAsString();
  }
  bool Affects(const char* user, raft::Index applied = 0) {
    pending_.Update(log_, applied);
    return pending_.Affects(user, &access_);
  }

  storage::AccessPolicy access_ = ShopAccess();
  raft::Log log_{raft::LogContents{}};
  PendingAccess pending_{raft::Position{}};
};

TEST_F(PendingAccessTest, ChangeAffectsItsUserUntilItIsApplied) {
  wire::Command put;
  put.mutable_put()->set_value(RemoveUser("shop"));
  Append(1, put.SerializeAsString());
  EXPECT_FALSE(Affects("shop"));
  Append(1, RemoveUser("shop"));
  EXPECT_TRUE(Affects("shop", 1));
  EXPECT_FALSE(Affects("other", 1));
  EXPECT_FALSE(Affects("shop", 2));
  EXPECT_TRUE(pending_.empty());
}

TEST_F(PendingAccessTest, RolesAffectTheirUsersAndEnforcementAffectsEveryone) {
  wire::Command command;
  command.mutable_session()->set_id(7);  // encoded before the operation
  command.mutable_change_access()->add_roles()->set_name("clerk");
  Append(1, command.SerializeAsString());
  EXPECT_TRUE(Affects("shop"));
  EXPECT_FALSE(Affects(""));
  command.mutable_change_access()->set_enforced(true);
  Append(1, command.SerializeAsString());
  EXPECT_TRUE(Affects(""));
}

TEST_F(PendingAccessTest, FollowsAReplacedTail) {
  Append(1, RemoveUser("shop"));
  Append(1, "");
  EXPECT_TRUE(Affects("shop"));
  log_.Truncate(1);
  Append(2, RemoveUser("other"));
  EXPECT_FALSE(Affects("shop"));
  EXPECT_TRUE(Affects("other"));
}

TEST_F(PendingAccessTest, ParsesACommandThatTheFieldCursorCannotRead) {
  const std::string group = "\xa3\x06\xa4\x06";  // an empty group in the unknown field 100
  const std::string change = RemoveUser("shop");
  Append(1, group);
  Append(1, change.substr(0, change.size() - 1));
  EXPECT_FALSE(Affects("shop"));
  EXPECT_TRUE(pending_.empty());
  Append(1, group + change);
  EXPECT_TRUE(Affects("shop"));
  EXPECT_FALSE(Affects("other"));
}

TEST(PasswordLockout, EndsWhenTheNodeLearnsTheUser) {
  boost::asio::io_context io;
  const auto work = boost::asio::make_work_guard(io);
  PasswordAuthenticator passwords(io);
  const auto check = [&](const wire::User* user) {
    std::optional<std::string> outcome;
    passwords.Authenticate(user, {.user = "sensor", .password = "right", .host = "here"},
                           [&](const Validation<wire::Error>& result) {
                             outcome = result ? "accepted" : result.error().message();
                           });
    while (!outcome) io.run_one();
    return outcome.value_or("");
  };
  for (int i = 0; i < 10; ++i) check(nullptr);
  EXPECT_NE(check(nullptr).find("Retry in a minute"), std::string::npos);
  wire::User user;
  user.set_name("sensor");
  user.set_salt("0123456789abcdef");
  user.set_hash(tls::HashPassword("right", user.salt()));
  EXPECT_EQ(check(&user), "accepted");
}

TEST(Redaction, ResumeNamesOnlyReadableKeys) {
  const auto resume = [](const std::string& key, const std::string& first) {
    wire::WriteResult result;
    result.set_resume(key);
    EXPECT_TRUE(result.ParseFromString(
        RedactResumeKey(ShopAccess(), "shop", result.SerializeAsString(), first)));
    return result.resume();
  };
  EXPECT_EQ(resume("open/b", "open/"), "open/b");
  EXPECT_EQ(resume("secret/b", "secret/"), "secret/");
  EXPECT_EQ(resume("secret/b", ""), std::string(1, '\0'));
  EXPECT_EQ(resume("", "secret/"), "");
}

TEST(Redaction, LengthsNeedReadAccessInBothBranches) {
  wire::Command command;
  command.set_user("shop");
  command.mutable_transaction()->add_then()->mutable_append()->set_key("open/a");
  EXPECT_TRUE(MayReadAppendedKeys(ShopAccess(), command));
  command.mutable_transaction()->add_otherwise()->mutable_append()->set_key("secret/a");
  EXPECT_FALSE(MayReadAppendedKeys(ShopAccess(), command));
}

}  // namespace
}  // namespace quorate::server::pending_access_test
