// Access control: which commands each user may execute, and from which index on.
#include "storage/state/access/access_control.h"
#include "storage/state/commands/features.h"
#include "tests/unit/state/storage_command_test.h"

namespace quorate::storage::storage_access_control_test {
namespace {

wire::Command By(const std::string& user, wire::Command command) {
  command.set_user(user);
  return command;
}

void AddRole(wire::ChangeAccess& change, const std::string& name, const std::string& prefix,
             const std::string& rights) {
  wire::Role& role = *change.add_roles();
  role.set_name(name);
  wire::Grant& grant = *role.add_grants();
  grant.set_prefix(prefix);
  grant.set_read(rights.find('r') != std::string::npos);
  grant.set_write(rights.find('w') != std::string::npos);
  grant.set_watch(rights.find('o') != std::string::npos);
}

void AddUser(wire::ChangeAccess& change, const std::string& name, const std::string& role) {
  wire::User& user = *change.add_users();
  user.set_name(name);
  user.add_roles(role);
}

class AccessTest : public CommandTest {
 protected:
  // "root" is an administrator. "shop" may read and write shop/, and "clerk" may only write there.
  void SetUp() override {
    CommandTest::SetUp();
    wire::Command command = By("*", {});
    wire::ChangeAccess& change = *command.mutable_change_access();
    change.set_enforced(true);
    change.add_roles()->set_name("root");
    change.mutable_roles(0)->set_administers(true);
    AddRole(change, "shop", "shop/", "rwo");
    AddRole(change, "clerk", "shop/", "w");
    AddUser(change, "root", "root");
    AddUser(change, "shop", "shop");
    AddUser(change, "clerk", "clerk");
    ASSERT_EQ(OutcomeOf(command), Outcome::kDone);
  }
  Outcome InNameOf(const std::string& user, const wire::Command& command) {
    return OutcomeOf(By(user, command));
  }
  bool May(const std::string& user, const wire::Command& command) {
    return InNameOf(user, command) != Outcome::kDenied;
  }
};

TEST_F(AccessTest, AWriteNeedsPermission) {
  EXPECT_TRUE(May("shop", PutCommand("shop/a", "1")));
  EXPECT_FALSE(May("shop", PutCommand("shoq", "1")));
  EXPECT_FALSE(May("shop", PutCommand("shop", "1")));
  EXPECT_FALSE(May("nobody", PutCommand("shop/a", "2")));
  EXPECT_FALSE(May("", PutCommand("shop/a", "2"))) << "taken up while there were no users";
  EXPECT_TRUE(May("root", PutCommand("other", "1")));
  EXPECT_TRUE(May("*", PutCommand("other", "2")));
  EXPECT_EQ(Value("shop/a"), "1");
  EXPECT_EQ(Value("other"), "2");
}

TEST_F(AccessTest, ReturningAValueNeedsReadPermission) {
  ASSERT_TRUE(May("shop", PutCommand("shop/a", "1")));
  EXPECT_TRUE(May("clerk", AppendCommand("shop/a", "0")));
  EXPECT_FALSE(May("clerk", IncrementCommand("shop/a", 1)));
  wire::Command put = PutCommand("shop/a", "2");
  put.mutable_put()->set_return_previous(true);
  EXPECT_FALSE(May("clerk", put));
  EXPECT_TRUE(May("shop", put));
  wire::Command set;
  set.mutable_compare_and_set()->set_key("shop/a");
  set.mutable_compare_and_set()->set_expected_value("2");
  EXPECT_FALSE(May("clerk", set));
  EXPECT_TRUE(May("shop", set));
}

TEST_F(AccessTest, ATransactionNeedsPermissionForEveryOperation) {
  wire::Command command;
  wire::Transaction& transaction = *command.mutable_transaction();
  transaction.add_then()->mutable_put()->set_key("shop/a");
  EXPECT_TRUE(May("clerk", command));
  transaction.add_otherwise()->set_get("shop/a");
  EXPECT_FALSE(May("clerk", command));
  EXPECT_TRUE(May("shop", command));
  transaction.add_compare()->set_key("prices/a");
  transaction.mutable_compare(0)->set_mod_index(0);
  EXPECT_FALSE(May("shop", command));
}

TEST_F(AccessTest, ARangeIsDeletedWithinOnePrefix) {
  wire::Command command;
  wire::DeleteRange& range = *command.mutable_delete_range();
  range.set_max_keys(10);
  range.set_first("shop/");
  EXPECT_FALSE(May("shop", command)) << "to the end of all keys";
  range.set_last("shop0");
  EXPECT_TRUE(May("shop", command));
  range.set_last("shop1");
  EXPECT_FALSE(May("shop", command));
}

TEST_F(AccessTest, OnlyItsOwnerMayUseASession) {
  const Applied opened = Apply(By("shop", OpenCommand(10'000'000)));
  ASSERT_EQ(opened.outcome, Outcome::kDone);
  wire::Command close;
  close.mutable_close_session()->set_id(opened.index);
  EXPECT_EQ(InNameOf("clerk", close), Outcome::kSessionExpired);
  wire::Command write = PutCommand("shop/a", "1");
  write.mutable_session()->set_id(opened.index);
  write.mutable_session()->set_seq(1);
  EXPECT_EQ(InNameOf("clerk", write), Outcome::kSessionExpired);
  Restart();
  EXPECT_EQ(InNameOf("clerk", close), Outcome::kSessionExpired);
  EXPECT_EQ(InNameOf("shop", write), Outcome::kDone);
  EXPECT_EQ(InNameOf("shop", close), Outcome::kDone);
}

TEST_F(AccessTest, ASessionWithoutOwnerIsClaimedByItsFirstUser) {
  wire::Command change;
  change.mutable_change_access()->set_enforced(false);
  ASSERT_EQ(InNameOf("root", change), Outcome::kDone);
  const Applied claimed = Apply(OpenCommand(10'000'000));
  const Applied unknown = Apply(OpenCommand(10'000'000));
  const auto keep = [](const Applied& session) {
    wire::Command command;
    command.mutable_keep_session()->set_id(session.index);
    return command;
  };
  EXPECT_EQ(InNameOf("shop", keep(claimed)), Outcome::kDone);
  change.mutable_change_access()->set_enforced(true);
  ASSERT_EQ(InNameOf("root", change), Outcome::kDone);
  EXPECT_EQ(InNameOf("shop", keep(claimed)), Outcome::kDone);
  EXPECT_EQ(InNameOf("clerk", keep(claimed)), Outcome::kSessionExpired);
  EXPECT_EQ(InNameOf("clerk", keep(unknown)), Outcome::kSessionExpired);
}

TEST_F(AccessTest, APrefixMayHaveNoUpperBound) {
  wire::Command change;
  AddRole(*change.mutable_change_access(), "shop", "\xff", "rw");
  ASSERT_EQ(InNameOf("root", change), Outcome::kDone);
  EXPECT_TRUE(May("shop", PutCommand("\xff\xff", "1")));
  EXPECT_FALSE(May("shop", PutCommand("\xfe", "1")));
}

TEST_F(AccessTest, ACachedResponseSurvivesAPermissionChange) {
  const Applied opened = Apply(By("shop", OpenCommand(10'000'000)));
  wire::Command write = PutCommand("shop/a", "1");
  write.mutable_session()->set_id(opened.index);
  write.mutable_session()->set_seq(1);
  const Applied first = Apply(By("shop", write));
  wire::Command change;
  AddRole(*change.mutable_change_access(), "shop", "elsewhere/", "rw");
  ASSERT_EQ(InNameOf("root", change), Outcome::kDone);
  const Applied again = Apply(By("shop", write));
  EXPECT_TRUE(again.repeated);
  EXPECT_EQ(again.outcome, Outcome::kDone);
  EXPECT_EQ(again.executed.index, first.index);
  write.mutable_session()->set_seq(2);
  EXPECT_EQ(InNameOf("shop", write), Outcome::kDenied);
}

TEST_F(AccessTest, OnlyAdministratorsChangeThePolicy) {
  wire::Command change;
  change.mutable_change_access()->add_removed_users("clerk");
  EXPECT_EQ(InNameOf("shop", change), Outcome::kDenied);
  change.mutable_change_access()->set_after(db_->access()->index + 1);
  EXPECT_EQ(InNameOf("root", change), Outcome::kCompareFailed);
  change.mutable_change_access()->set_after(db_->access()->index);
  EXPECT_EQ(InNameOf("root", change), Outcome::kDone);
  EXPECT_FALSE(db_->access()->HasUser("clerk"));
  wire::Command last;
  last.mutable_change_access()->add_removed_roles("root");
  EXPECT_EQ(InNameOf("root", last), Outcome::kNoAdministrator);
  EXPECT_TRUE(db_->access()->IsAdmin("root"));
}

TEST_F(AccessTest, ThePolicySurvivesARestartAndPasswordsSurviveAnUpdate) {
  wire::Command change;
  AddUser(*change.mutable_change_access(), "shop", "shop");
  wire::User& user = *change.mutable_change_access()->mutable_users(0);
  user.set_has_secret(true);
  user.set_hash("hash");
  user.set_salt("salt");
  ASSERT_EQ(InNameOf("root", change), Outcome::kDone);
  user.clear_hash();
  user.clear_salt();
  ASSERT_EQ(InNameOf("root", change), Outcome::kDone);
  const raft::Index index = db_->access()->index;
  Restart();
  EXPECT_EQ(db_->access()->index, index);
  EXPECT_TRUE(db_->access()->enforced);
  EXPECT_EQ(db_->access()->users.at("shop").hash(), "hash");
  EXPECT_FALSE(May("shop", PutCommand("other", "1")));
  user.set_has_secret(false);
  ASSERT_EQ(InNameOf("root", change), Outcome::kDone);
  EXPECT_EQ(db_->access()->users.at("shop").hash(), "");
}

TEST_F(AccessTest, EverythingIsAllowedUntilThePolicyIsEnforced) {
  wire::Command change;
  change.mutable_change_access()->set_enforced(false);
  ASSERT_EQ(InNameOf("root", change), Outcome::kDone);
  EXPECT_TRUE(May("nobody", PutCommand("other", "1")));
}

using RoleNames = std::vector<std::string>;

class RoleNameTest : public AccessTest {
 protected:
  // Before the rules begin, "shop" and "clerk" also get the missing role "old".
  void SetUp() override {
    AccessTest::SetUp();
    SetFeatureVersion(feature::kExistingRoles - 1);
    for (const char* user : {"shop", "clerk"}) {
      ASSERT_EQ(Change([&](auto& change) { Assign(change, user, {"old", user}); }), Outcome::kDone);
    }
  }
  static void Assign(wire::ChangeAccess& change, const std::string& name, const RoleNames& roles) {
    wire::User& user = *change.add_users();
    user.set_name(name);
    user.mutable_roles()->Assign(roles.begin(), roles.end());
  }
  template <typename Fill>
  Outcome Change(const Fill& fill) {
    wire::Command command;
    fill(*command.mutable_change_access());
    return InNameOf("root", command);
  }
  // Reads the stored rows, and checks that they agree with the policy in memory.
  RoleNames RolesOf(const std::string& user) {
    const std::string in_memory = db_->access()->users.at(user).SerializeAsString();
    Restart();
    const wire::User stored = db_->access()->users.at(user);
    EXPECT_EQ(stored.SerializeAsString(), in_memory);
    return {stored.roles().begin(), stored.roles().end()};
  }
};

TEST_F(RoleNameTest, EarlierEntriesLeaveTheNames) {
  Change([](auto& change) { change.add_removed_roles("shop"); });
  Change([](auto& change) { AddRole(change, "old", "payroll/", "w"); });
  EXPECT_EQ(RolesOf("shop"), (RoleNames{"old", "shop"}));
  EXPECT_TRUE(May("shop", PutCommand("payroll/a", "1")));
}

TEST_F(RoleNameTest, ARemovedRoleLeavesItsUsersAndNothingElseChanges) {
  SetFeatureVersion(feature::kExistingRoles);
  Change([](wire::ChangeAccess& change) {
    Assign(change, "both", {"shop", "clerk", "shop"});
    change.mutable_users(0)->set_has_secret(true);
    change.mutable_users(0)->set_hash("hash");
    change.mutable_users(0)->set_watches(7);
  });
  Change([](wire::ChangeAccess& change) {
    Assign(change, "new", {"shop"});
    change.add_removed_roles("shop");
  });
  EXPECT_EQ(RolesOf("both"), RoleNames{"clerk"});
  EXPECT_EQ(RolesOf("new"), RoleNames{});
  EXPECT_EQ(db_->access()->users.at("both").hash(), "hash");
  EXPECT_EQ(db_->access()->users.at("both").watches(), 7U);
  Change([](auto& change) { AddRole(change, "shop", "payroll/", "w"); });
  EXPECT_FALSE(May("shop", PutCommand("payroll/a", "1")));
}

TEST_F(RoleNameTest, AMissingRoleRejectsTheWholeChange) {
  SetFeatureVersion(feature::kExistingRoles);
  wire::Command command = By("root", {});
  command.mutable_change_access()->add_removed_roles("clerk");
  Assign(*command.mutable_change_access(), "new", {"shop", "old"});
  const Applied applied = Apply(command);
  EXPECT_EQ(applied.outcome, Outcome::kMissingRole);
  EXPECT_EQ(ResultOf(applied).value(), "old");
  EXPECT_EQ(RolesOf("clerk"), (RoleNames{"old", "clerk"}));
  EXPECT_FALSE(db_->access()->HasUser("new"));
}

TEST_F(RoleNameTest, ANewRoleHasOnlyTheUsersThatItsChangeSets) {
  SetFeatureVersion(feature::kExistingRoles);
  Change([](wire::ChangeAccess& change) {
    AddRole(change, "old", "payroll/", "w");
    AddRole(change, "shop", "other/", "w");
    Assign(change, "clerk", {"old"});
  });
  EXPECT_EQ(RolesOf("shop"), RoleNames{"shop"});
  EXPECT_FALSE(May("shop", PutCommand("payroll/a", "1")));
  EXPECT_TRUE(May("clerk", PutCommand("payroll/a", "1")));
}

TEST_F(RoleNameTest, AUserWithAStaleNameCanBeWrittenBack) {
  SetFeatureVersion(feature::kExistingRoles);
  EXPECT_EQ(Change([](auto& change) { Assign(change, "shop", {"old", "shop"}); }), Outcome::kDone);
  EXPECT_EQ(RolesOf("shop"), RoleNames{"shop"});
  Change([](auto& change) { change.add_removed_roles("old"); });
  EXPECT_EQ(RolesOf("clerk"), RoleNames{"clerk"});
}

}  // namespace
}  // namespace quorate::storage::storage_access_control_test
