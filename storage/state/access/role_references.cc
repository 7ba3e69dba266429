#include "storage/state/access/role_references.h"

#include <algorithm>
#include <functional>
#include <set>

namespace quorate::storage {
namespace {

using AccessNames = std::set<std::string, std::less<>>;

AccessNames CreatedRoles(const wire::ChangeAccess& change, const wire::ByName<wire::Role>& roles) {
  AccessNames created;
  for (const wire::Role& role : change.roles()) {
    if (!roles.contains(role.name())) created.insert(role.name());
  }
  return created;
}

bool NamesRole(const wire::ByName<wire::User>& users, const std::string& user,
               const std::string& role) {
  const auto stored = users.find(user);
  return stored != users.end() && std::ranges::count(stored->second.roles(), role) > 0;
}

template <typename Predicate>
void EraseRoleNames(wire::User& user, const Predicate& is_outdated) {
  auto& names = *user.mutable_roles();
  names.erase(std::remove_if(names.begin(), names.end(), is_outdated), names.end());
}

}  // namespace

std::optional<std::string> FindMissingRole(const wire::ChangeAccess& change,
                                           const wire::ByName<wire::User>& users,
                                           const wire::ByName<wire::Role>& roles) {
  const AccessNames created = CreatedRoles(change, roles);
  for (const wire::User& user : change.users()) {
    for (const std::string& role : user.roles()) {
      const bool exists = roles.contains(role) || created.contains(role);
      if (!exists && !NamesRole(users, user.name(), role)) return role;
    }
  }
  return std::nullopt;
}

void DropOutdatedRoleNames(const wire::ByName<wire::User>& users,
                           const wire::ByName<wire::Role>& roles, wire::ChangeAccess& change) {
  const AccessNames created = CreatedRoles(change, roles);
  const AccessNames removed(change.removed_roles().begin(), change.removed_roles().end());
  AccessNames changed_users(change.removed_users().begin(), change.removed_users().end());
  for (wire::User& user : *change.mutable_users()) {
    changed_users.insert(user.name());
    EraseRoleNames(user, [&](const std::string& role) {
      return removed.contains(role) || !(roles.contains(role) || created.contains(role));
    });
  }
  const auto is_outdated = [&](const std::string& role) {
    return removed.contains(role) || created.contains(role);
  };
  for (const auto& [name, user] : users) {
    if (changed_users.contains(name) || std::ranges::none_of(user.roles(), is_outdated)) continue;
    EraseRoleNames(*change.add_users() = user, is_outdated);
  }
}

}  // namespace quorate::storage
