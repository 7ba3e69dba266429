// The rules that keep a role from returning to its former users, from feature::kExistingRoles on.
// Earlier entries may have left a user with a *stale name*, which is that of a missing role.
#pragma once

#include <optional>
#include <string>

#include "client/proto/access_basis.h"
#include "client/proto/wire.pb.h"

namespace quorate::storage {

// In both functions, `users` and `roles` are the policy before the change.

// Returns a role that the change assigns although it does not exist. A user's own stale names do
// not count, because a client that only changes the password sends them back.
std::optional<std::string> FindMissingRole(const wire::ChangeAccess& change,
                                           const wire::ByName<wire::User>& users,
                                           const wire::ByName<wire::Role>& roles);

// Extends the change. The users that it sets keep only the roles that exist afterwards. All other
// users lose the names of the roles that it removes or creates.
void DropOutdatedRoleNames(const wire::ByName<wire::User>& users,
                           const wire::ByName<wire::Role>& roles, wire::ChangeAccess& change);

}  // namespace quorate::storage
