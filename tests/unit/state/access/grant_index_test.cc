// The index of grants answers like a walk over all grants, and shares what it prepares.
#include "storage/state/access/grant_index.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace quorate::storage::grant_index_test {
namespace {

constexpr Permission kWrite = Permission::kWrite;

std::string RandomKey(std::mt19937& random) {
  std::string key(random() % 40 == 0 ? 0 : 1 + random() % 3, '\0');
  for (char& byte : key) byte = "\0abc\xff"[random() % 5];
  return key;
}

AccessPolicy RandomPolicy(std::mt19937& random) {
  AccessPolicy policy;
  policy.enforced = true;
  for (int i = 0; i < 14; ++i) {
    wire::Role& role = policy.roles[std::to_string(i)];
    role.set_administers(random() % 100 == 0);
    role.set_joins_grants(random() % 8 == 0);
    for (auto left = random() % 5; left > 0; --left) {
      wire::Grant& grant = *role.add_grants();
      grant.set_prefix(RandomKey(random));
      grant.set_write(random() % 4 != 0);
    }
    while (random() % 5 == 0) {
      wire::RangeGrant& grant = *role.add_ranges();
      grant.set_first(RandomKey(random));
      if (random() % 2 == 0) grant.set_last(RandomKey(random));
      grant.set_write(random() % 4 != 0);
    }
    wire::User& user = policy.users[std::to_string(i)];
    for (auto left = random() % (i < 3 ? 25 : 4); left > 0; --left) {
      user.add_roles(std::to_string(random() % 15));
    }
  }
  return policy;
}

KeySet ListWritable(const AccessPolicy& policy, const std::string& user) {
  if (policy.IsAdmin(user)) return KeySet::All();
  std::vector<KeySet::Span> spans;
  bool joins = false;
  for (const std::string& name : policy.users.at(user).roles()) {
    if (!policy.roles.contains(name)) continue;
    const wire::Role& role = policy.roles.at(name);
    joins = joins || role.joins_grants() || role.ranges_size() > 0;
    for (const wire::Grant& grant : role.grants()) {
      if (grant.write()) spans.push_back({grant.prefix(), PrefixEnd(grant.prefix())});
    }
    for (const wire::RangeGrant& grant : role.ranges()) {
      if (!grant.write()) continue;
      spans.push_back({grant.first(), grant.has_last() ? grant.last() : grant.first() + '\0'});
    }
  }
  return {spans, joins};
}

Coverage Compare(const KeySet& own, const KeySet& other) {
  const auto begins_in = [](const KeySet& inner, const KeySet& outer) {
    return std::ranges::any_of(inner.spans(),
                               [&](const auto& span) { return outer.Find(span.first) != nullptr; });
  };
  if (!begins_in(own, other) && !begins_in(other, own)) return Coverage::kNone;
  return own.Contains(other) ? Coverage::kAll : Coverage::kSome;
}

std::string EndOf(const KeySet::Span* span) {
  return span != nullptr ? span->last : "none";
}

TEST(GrantIndex, AgreesWithTheListOfAllGrants) {
  std::mt19937 random;
  for (int round = 0; round < 300; ++round) {
    const AccessPolicy policy = RandomPolicy(random);
    for (const auto& [user, record] : policy.users) {
      const KeySet listed = ListWritable(policy, user);
      const UserKeys keys(policy.grants(), user, kWrite);
      ASSERT_EQ(keys.empty(), listed.empty());
      for (const auto& [other, other_record] : policy.users) {
        const std::string first = RandomKey(random);
        const std::string last = RandomKey(random);
        ASSERT_EQ(policy.Allows(user, kWrite, first), listed.Find(first) != nullptr);
        ASSERT_EQ(policy.Allows(user, kWrite, first, last), listed.Contains(first, last));
        ASSERT_EQ(policy.Allows(user, Permission::kRead, first), policy.IsAdmin(user));
        ASSERT_EQ(EndOf(keys.Find(first)), EndOf(listed.Find(first)));
        ASSERT_EQ(policy.grants().CompareWritable(user, other),
                  Compare(listed, ListWritable(policy, other)));
      }
    }
  }
}

// The grants of two roles alternate, and together cover [1000, 3000).
AccessPolicy InterlockedRoles() {
  AccessPolicy policy;
  policy.enforced = true;
  for (int i = 1'000; i < 3'000; ++i) {
    wire::RangeGrant& grant = *policy.roles[i % 2 == 0 ? "even" : "odd"].add_ranges();
    grant.set_first(std::to_string(i));
    grant.set_last(std::to_string(i + 1));
    grant.set_write(true);
  }
  policy.roles["own"];
  for (const char* user : {"a", "b", "c", "d"}) policy.users[user].add_roles("even");
  for (const char* user : {"a", "b"}) policy.users[user].add_roles("odd");
  policy.users["c"].add_roles("own");
  return policy;
}

TEST(GrantIndex, UsersShareRolesAndUnions) {
  const AccessPolicy policy = InterlockedRoles();
  const auto keys = [&](const char* user) { return UserKeys(policy.grants(), user, kWrite); };
  EXPECT_TRUE(keys("a").Contains("1000", "3000"));
  EXPECT_FALSE(keys("a").Contains("1000", "3001"));
  EXPECT_EQ(keys("a").Find("1000"), keys("b").Find("2000"));
  EXPECT_EQ(keys("c").Find("1000"), keys("d").Find("1000"));
  EXPECT_TRUE(keys("stranger").empty());
}

TEST(GrantIndex, ACopyOfAPolicyIsPreparedAgain) {
  const AccessPolicy policy = InterlockedRoles();
  EXPECT_TRUE(policy.Allows("a", kWrite, "1001"));
  AccessPolicy next = policy;
  next.roles.erase("odd");
  EXPECT_FALSE(next.Allows("a", kWrite, "1001"));
}

}  // namespace
}  // namespace quorate::storage::grant_index_test
