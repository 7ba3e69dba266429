#include "src/etcd_access/policy.h"

#include <algorithm>
#include <set>
#include <utility>

#include "client/common/user_name.h"
#include "client/proto/limits.h"
#include "src/etcd_access/bcrypt.h"
#include "src/format/escape.h"

namespace quorate::etcd_access {
namespace {

std::string Shown(std::string_view text) {
  constexpr std::size_t kMaxBytes = 80;
  return "'" + Escape(text.substr(0, kMaxBytes)) + (text.size() > kMaxBytes ? "...'" : "'");
}

bool HasRole(const User& user, std::string_view name) {
  return std::find(user.roles.begin(), user.roles.end(), name) != user.roles.end();
}

void ConvertRole(const EtcdRole& from, std::string_view prefix, Conversion& to) {
  const auto report = [&](std::string_view problem) {
    to.problems.push_back(("role " + Shown(from.name) + ": ").append(problem));
  };
  if (!IsValidUserName(from.name)) return report(kUserNameRule);
  Role role = NewRole(from.name);
  for (const Permission& permission : from.permissions) {
    if (CoversNoKey(permission)) {
      to.warnings.push_back("role " + Shown(from.name) + ": the permission from " +
                            Shown(permission.key) + " to " + Shown(permission.range_end) +
                            " allows nothing in etcd, and is left out");
      continue;
    }
    const Validation<> added = AddPermission(permission, prefix, role);
    if (!added) report("permission on " + Shown(permission.key) + ": " + added.error());
  }
  to.change.roles.push_back(std::move(role));
}

void ConvertUser(const EtcdUser& from, const std::set<std::string>& roles, Conversion& to) {
  const auto report = [&](std::string_view problem) {
    to.problems.push_back(("user " + Shown(from.name) + ": ").append(problem));
  };
  if (!IsValidUserName(from.name)) return report(kUserNameRule);
  if (from.roles.size() > wire::kMaxAccessNames) {
    return report("a user is limited to " + std::to_string(wire::kMaxAccessNames) + " roles");
  }
  User user{.name = from.name};
  for (const std::string& role : from.roles) {
    if (roles.contains(role)) {
      user.roles.push_back(role);
    } else if (IsValidUserName(role)) {
      to.warnings.push_back("user " + Shown(from.name) + ": the role " + Shown(role) +
                            " does not exist, and is left out");
    }
  }
  if (const Validation<> valid = ValidateBcryptHash(from.password_hash)) {
    user.bcrypt_hash = from.password_hash;
  } else if (!from.password_hash.empty()) {
    report(valid.error());
  }
  to.change.users.push_back(std::move(user));
}

}  // namespace

Role NewRole(std::string_view name) {
  return {.name = std::string(name), .administers = name == kRoot};
}

Role ImplicitRootRole() {
  return {.name = std::string(kRoot), .administers = true, .implicit = true};
}

bool IsAdministrator(const Access& access, const User& user) {
  return std::ranges::any_of(
      access.roles, [&](const Role& role) { return role.administers && HasRole(user, role.name); });
}

Conversion ToNative(const Policy& policy, std::string_view history_prefix) {
  Conversion result;
  AccessChange& change = result.change;
  change.enforced = policy.enabled;
  for (const EtcdRole& role : policy.roles) ConvertRole(role, history_prefix, result);
  std::set<std::string> roles = {std::string(kRoot)};
  for (const Role& role : change.roles) roles.insert(role.name);
  for (const EtcdUser& user : policy.users) ConvertUser(user, roles, result);
  const bool has_administrator =
      std::ranges::any_of(change.users, [](const User& user) { return HasRole(user, kRoot); });
  if (has_administrator && std::ranges::none_of(change.roles, &Role::administers)) {
    change.roles.push_back(ImplicitRootRole());
  }
  if (policy.enabled && !has_administrator) {
    result.problems.emplace_back("authentication is enabled, but no user has the role root");
  }
  return result;
}

Policy ToEtcd(const Access& access, std::string_view history_prefix) {
  Policy policy{.enabled = access.enforced};
  std::set<std::string_view> ordinary_roles;
  for (const Role& role : access.roles) {
    if (role.implicit) continue;
    policy.roles.push_back({role.name, PermissionsOf(role, history_prefix)});
    if (role.name != kRoot) ordinary_roles.insert(role.name);
  }
  for (const User& user : access.users) {
    std::set<std::string> roles;
    for (const std::string& name : user.roles) {
      if (ordinary_roles.contains(name)) roles.insert(name);
    }
    if (IsAdministrator(access, user)) roles.emplace(kRoot);
    policy.users.push_back({user.name,
                            user.bcrypt_hash,
                            {roles.begin(), roles.end()},
                            user.has_secret && user.bcrypt_hash.empty()});
  }
  std::ranges::sort(policy.users, {}, &EtcdUser::name);
  std::ranges::sort(policy.roles, {}, &EtcdRole::name);
  return policy;
}

}  // namespace quorate::etcd_access
