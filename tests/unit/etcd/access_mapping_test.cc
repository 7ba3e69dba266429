// etcd's users, roles and hashes in native form.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "client/common/user_name.h"
#include "client/types/access.h"
#include "src/etcd_access/bcrypt.h"
#include "src/etcd_access/policy.h"
#include "storage/state/access/access_control.h"

namespace quorate::etcd_access::access_mapping_test {
namespace {

using namespace std::string_literals;

const std::string kHash = "$2a$04$" + std::string(53, '.');
const std::vector<std::string> kBounds = {"", "\0"s, "\1", "a", "a\0"s, "a\xff", "ab", "b", "\xff"};

Access Stored(const AccessChange& change) {
  const wire::ChangeAccess encoded = internal::ToWire(change);
  wire::Access access;
  access.set_enforced(encoded.enforced());
  *access.mutable_users() = encoded.users();
  *access.mutable_roles() = encoded.roles();
  return internal::FromWire(access);
}

void ExpectExact(const Permission& permission, const std::string& prefix) {
  const Policy policy{true, {{"a@b", kHash, {"r"}}, {"root", "", {"root"}}}, {{"r", {permission}}}};
  const Conversion converted = ToNative(policy, prefix);
  EXPECT_TRUE(converted.problems.empty());
  EXPECT_TRUE(ToEtcd(Stored(converted.change), prefix) == policy);
  const wire::ChangeAccess change = internal::ToWire(converted.change);
  const storage::AccessPolicy native{true, 1, {{"u", change.users(0)}}, {{"r", change.roles(0)}}};
  const std::string& end = permission.range_end;
  for (const std::string& key : kBounds) {
    if (key.empty()) continue;
    const bool covered =
        end.empty() ? key == permission.key : key >= permission.key && (end == "\0"s || key < end);
    EXPECT_EQ(native.Allows("u", storage::Permission::kWatch, prefix + key), covered);
    EXPECT_FALSE(native.Allows("u", storage::Permission::kWrite, prefix + key));
    EXPECT_TRUE(prefix.empty() || !native.Allows("u", storage::Permission::kRead, key));
  }
}

TEST(AccessMapping, EveryPermissionIsExactAndReturnsUnchanged) {
  for (const char* prefix : {"", "etcd/", "e\xff"}) {
    for (const std::string& key : kBounds) {
      for (const std::string& end : kBounds) {
        SCOPED_TRACE(::testing::PrintToString(std::vector<std::string>{prefix, key, end}));
        const Permission permission{PermissionType::kRead, key, end};
        if (!CoversNoKey(permission)) ExpectExact(permission, prefix);
      }
    }
  }
}

TEST(AccessMapping, ListsWhatCannotBeConverted) {
  const Policy policy{true,
                      {{"*", "", {"root"}}, {"slow", "$2a$15$" + kHash.substr(7)}},
                      {{"r", {{.key = std::string(5'000, 'k')}}}, {"line\n"}}};
  EXPECT_EQ(ToNative(policy, "").problems.size(), 5U);  // the last is the missing administrator
}

TEST(AccessMapping, AMissingRoleIsLeftOut) {
  const Conversion converted = ToNative({true, {{"a", "", {"gone", "r", "root"}}}, {{"r"}}}, "");
  EXPECT_EQ(converted.change.users.at(0).roles, (std::vector<std::string>{"r", "root"}));
  EXPECT_EQ(converted.warnings.size(), 1U);
  EXPECT_TRUE(converted.problems.empty());
}

TEST(AccessMapping, OnlyAdministratorsBecomeRoot) {
  const AccessChange change{.users = {{"a", {"ops"}}, {"b", {"root"}}},
                            .roles = {{"ops", true}, {"root", false}}};
  const Policy policy = ToEtcd(Stored(change), "");
  EXPECT_EQ(policy.users.at(0).roles, (std::vector<std::string>{"ops", "root"}));
  EXPECT_TRUE(policy.users.at(1).roles.empty());
}

TEST(AccessMapping, Names) {
  for (const char* name : {"system:node", "a b", "\xc3\xa4", "**"})
    EXPECT_TRUE(IsValidUserName(name));
  for (const char* name : {"", "*", "?", "a\n", "\xff", "\xc2\x9b"})
    EXPECT_FALSE(IsValidUserName(name));
}

TEST(AccessMapping, AZeroByteDoesNotEndAPassword) {
  const std::string hash = BcryptHash("secret");
  EXPECT_TRUE(MatchesBcryptHash("secret", hash));
  EXPECT_FALSE(MatchesBcryptHash("secret\0x"s, hash));
}

}  // namespace
}  // namespace quorate::etcd_access::access_mapping_test
