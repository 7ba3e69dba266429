// ChangeAccess.basis is Fnv1a64() of EncodeBasis(). The state machine compares it, so its
// definition can never change.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "client/proto/wire.pb.h"

namespace quorate::wire {

template <typename Record>
using ByName = std::map<std::string, Record, std::less<>>;

// Returns the user as replies show it.
inline User WithoutHash(User user) {
  user.set_has_secret(!user.hash().empty());
  user.clear_salt();
  user.clear_hash();
  return user;
}

// Encodes the part of a policy on which the change depends: `enforced`, the users and roles that it
// sets or removes, the users of a removed role, and the kind of each role that it assigns. Of a
// password, only the presence counts.
inline std::string EncodeBasis(const ChangeAccess& change, bool enforced, const ByName<User>& users,
                               const ByName<Role>& roles) {
  using Names = std::set<std::string_view>;
  const Names removed_roles(change.removed_roles().begin(), change.removed_roles().end());
  Names changed_users(change.removed_users().begin(), change.removed_users().end());
  Names changed_roles = removed_roles;
  Names assigned_roles;
  for (const Role& role : change.roles()) changed_roles.insert(role.name());
  for (const User& user : change.users()) {
    changed_users.insert(user.name());
    assigned_roles.insert(user.roles().begin(), user.roles().end());
  }
  const auto is_removed = [&](std::string_view role) { return removed_roles.contains(role); };

  Access part;
  part.set_enforced(enforced);
  for (const auto& [name, user] : users) {
    if (changed_users.contains(name) || std::ranges::any_of(user.roles(), is_removed)) {
      *part.add_users() = WithoutHash(user);
    }
  }
  for (const auto& [name, role] : roles) {
    if (changed_roles.contains(name)) {
      *part.add_roles() = role;
    } else if (assigned_roles.contains(name)) {
      Role& kind = *part.add_roles();
      kind.set_name(name);
      kind.set_administers(role.administers());
      kind.set_implicit(role.implicit());
    }
  }
  return part.SerializeAsString();
}

}  // namespace quorate::wire
