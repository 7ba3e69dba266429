// Which concurrent changes of users and roles invalidate a change that is based on a reply.
#include <gtest/gtest.h>

#include "client/types/access.h"
#include "raft/types.h"

namespace quorate::access_basis_test {
namespace {

Access Seen() {
  return {.asked_by = "ann",
          .index = 7,
          .users = {{.name = "ann", .roles = {"staff"}, .has_secret = true}, {.name = "bob"}},
          .roles = {{.name = "guest"}, {.name = "staff"}},
          .accepts_basis = true};
}

bool Conflicts(AccessChange change, void (*concurrent)(Access&)) {
  Access& access = change.based_on.emplace(Seen());
  const auto before = internal::ToWire(change).basis();
  concurrent(access);
  return internal::ToWire(change).basis() != before;
}

TEST(AccessBasis, AUserDependsOnItselfAndTheExistenceOfItsRoles) {
  const AccessChange change{.users = {{.name = "ann", .roles = {"staff"}}, {.name = "new"}}};
  EXPECT_TRUE(Conflicts(change, [](Access& now) { now.users[0].limits.watches = 1; }));
  EXPECT_TRUE(Conflicts(change, [](Access& now) { now.users[0].has_secret = false; }));
  EXPECT_TRUE(Conflicts(change, [](Access& now) { now.users.erase(now.users.begin()); }));
  EXPECT_TRUE(Conflicts(change, [](Access& now) { now.users.push_back({.name = "new"}); }));
  EXPECT_TRUE(Conflicts(change, [](Access& now) { now.roles.pop_back(); }));
  EXPECT_TRUE(Conflicts(change, [](Access& now) { now.enforced = true; }));
  EXPECT_FALSE(Conflicts(change, [](Access& now) { now.users[1].roles = {"staff"}; }));
  EXPECT_FALSE(Conflicts(change, [](Access& now) { now.roles[1].grants.resize(1); }));
}

TEST(AccessBasis, ARoleDependsOnItsUsersOnlyWhenItIsRemoved) {
  const AccessChange change{.roles = {{.name = "guest"}}};
  const auto assign = [](Access& now) { now.users[1].roles = {"guest"}; };
  EXPECT_TRUE(Conflicts(change, [](Access& now) { now.roles[0].grants.resize(1); }));
  EXPECT_FALSE(Conflicts(change, [](Access& now) { now.roles[1].grants.resize(1); }));
  EXPECT_FALSE(Conflicts(change, assign));
  EXPECT_TRUE(Conflicts({.removed_roles = {"guest"}}, assign));
}

TEST(AccessBasis, TheWholePolicyIsComparedOtherwise) {
  for (const AccessChange& change : {AccessChange{.enforced = true, .based_on = Seen()},
                                     AccessChange{.after = 7, .based_on = Seen()}}) {
    EXPECT_EQ(internal::ToWire(change).after(), 7U);
    EXPECT_FALSE(internal::ToWire(change).has_basis());
  }
}

TEST(AccessBasis, ItsDefinitionIsFixed) {
  wire::Command command;
  *command.mutable_change_access() =
      internal::ToWire({.removed_roles = {"staff"}, .based_on = Seen()});
  EXPECT_EQ(command.change_access().basis(), 0x219ba8084146fcd3U);
}

}  // namespace
}  // namespace quorate::access_basis_test
