#include "src/etcd_api/auth/policy_rules.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "client/common/user_name.h"
#include "client/proto/limits.h"
#include "src/etcd_access/policy.h"

namespace quorate::etcd_api::policy {
namespace {

using etcd_access::kRoot;
using Failure = std::unexpected<Status>;

Failure Unmet(std::string_view text) {
  return Failure(EtcdError(Code::kFailedPrecondition, text));
}

Failure InvalidArgument(std::string_view text, std::string detail = {}) {
  return Failure(EtcdError(Code::kInvalidArgument, text, std::move(detail)));
}

Failure InvalidManagement(std::string detail) {
  return InvalidArgument("invalid auth management", std::move(detail));
}

// For requests that etcd would accept.
Failure Unrepresentable(std::string_view text) {
  return Failure(OwnError(Code::kInvalidArgument, text));
}

Failure RootIsNeeded() {
  return InvalidManagement("the user root must keep the role root while authentication is enabled");
}

OrStatus<User> FindUser(const Access& access, std::string_view name) {
  const auto user = std::ranges::find(access.users, name, &User::name);
  if (user == access.users.end()) return Unmet("user name not found");
  return *user;
}

OrStatus<Role> FindRole(const Access& access, std::string_view name) {
  const auto role = std::ranges::find(access.roles, name, &Role::name);
  if (role == access.roles.end() || role->implicit) return Unmet("role name not found");
  return *role;
}

}  // namespace

Validation<Status> ValidateAdministrator(const Access& access) {
  if (access.administers) return {};
  if (access.asked_by.empty()) return InvalidArgument("user name is empty");
  if (const auto user = FindUser(access, access.asked_by); !user) return Failure(user.error());
  return Failure(EtcdError(Code::kPermissionDenied, "permission denied",
                           "only administrators may manage users and roles"));
}

OrStatus<pb::AuthUserGetResponse> Answer(const Context& context,
                                         const pb::AuthUserGetRequest& request) {
  const auto allowed = ValidateAdministrator(context.access);
  const auto user = FindUser(context.access, request.name());
  if (!user) return Failure(allowed ? user.error() : allowed.error());
  pb::AuthUserGetResponse response;
  for (const std::string& role : user->roles) response.add_roles(role);
  return response;
}

OrStatus<pb::AuthUserListResponse> Answer(const Context& context,
                                          const pb::AuthUserListRequest& /*request*/) {
  if (const auto allowed = ValidateAdministrator(context.access); !allowed) {
    return Failure(allowed.error());
  }
  pb::AuthUserListResponse response;
  for (const User& user : context.access.users) response.add_users(user.name);
  return response;
}

OrStatus<pb::AuthRoleGetResponse> Answer(const Context& context,
                                         const pb::AuthRoleGetRequest& request) {
  const auto allowed = ValidateAdministrator(context.access);
  const auto role = FindRole(context.access, request.role());
  if (!role) return Failure(allowed ? role.error() : allowed.error());
  auto permissions = etcd_access::PermissionsOf(*role, context.prefix);
  if (role->administers && role->name != kRoot) {  // etcd's clients know what root means
    permissions = {{etcd_access::PermissionType::kReadWrite, "", std::string(1, '\0')}};
  }
  pb::AuthRoleGetResponse response;
  for (const etcd_access::Permission& permission : permissions) {
    pb::Permission& added = *response.add_perm();
    added.set_permtype(static_cast<pb::Permission::Type>(permission.type));
    added.set_key(permission.key);
    added.set_range_end(permission.range_end);
  }
  return response;
}

OrStatus<pb::AuthRoleListResponse> Answer(const Context& context,
                                          const pb::AuthRoleListRequest& /*request*/) {
  if (const auto allowed = ValidateAdministrator(context.access); !allowed) {
    return Failure(allowed.error());
  }
  pb::AuthRoleListResponse response;
  for (const Role& role : context.access.roles) {
    if (!role.implicit) response.add_roles(role.name);
  }
  return response;
}

Edit Plan(const Context& context, const pb::AuthEnableRequest& /*request*/) {
  if (context.access.enforced) return {};
  const auto root = FindUser(context.access, kRoot);
  if (!root) return Unmet("root user does not exist");
  if (!etcd_access::IsAdministrator(context.access, *root)) {
    return Unmet("root user does not have root role");
  }
  return AccessChange{.enforced = true};
}

Edit Plan(const Context& context, const pb::AuthDisableRequest& /*request*/) {
  if (!context.access.enforced) return {};
  return AccessChange{.enforced = false};
}

Edit Plan(const Context& context, const pb::AuthUserAddRequest& request) {
  if (request.name().empty()) return InvalidArgument("user name is empty");
  if (!IsValidUserName(request.name())) return Unrepresentable(kUserNameRule);
  if (FindUser(context.access, request.name())) return Unmet("user name already exists");
  const User user{.name = request.name(), .bcrypt_hash = std::string(context.password_hash)};
  return AccessChange{.users = {user}};
}

Edit Plan(const Context& context, const pb::AuthUserDeleteRequest& request) {
  if (context.access.enforced && request.name() == kRoot) return RootIsNeeded();
  const auto user = FindUser(context.access, request.name());
  if (!user) return Failure(user.error());
  return AccessChange{.removed_users = {user->name}};
}

Edit Plan(const Context& context, const pb::AuthUserChangePasswordRequest& request) {
  auto user = FindUser(context.access, request.name());
  if (!user) return Failure(user.error());
  if (!user->has_secret) return {};  // as in etcd, it stays without a password
  user->bcrypt_hash = context.password_hash;
  return AccessChange{.users = {*user}};
}

Edit Plan(const Context& context, const pb::AuthUserGrantRoleRequest& request) {
  auto user = FindUser(context.access, request.user());
  if (!user) return Failure(user.error());
  AccessChange change;
  if (const auto role = FindRole(context.access, request.role()); !role) {
    if (request.role() != kRoot) return Failure(role.error());
    change.roles = {etcd_access::ImplicitRootRole()};
  } else if (role->name == kRoot && !role->administers) {
    return Unrepresentable(
        "the role root is not an administrator role. Run `quorate role set root --administers`");
  }
  // A new role `root` is given only to the users that the same change sets.
  if (std::erase(user->roles, request.role()) > 0 && change.roles.empty()) return change;
  if (user->roles.size() >= wire::kMaxAccessNames) {
    return Unrepresentable("a user is limited to " + std::to_string(wire::kMaxAccessNames) +
                           " roles");
  }
  user->roles.push_back(request.role());
  std::ranges::sort(user->roles);
  change.users = {*user};
  return change;
}

Edit Plan(const Context& context, const pb::AuthUserRevokeRoleRequest& request) {
  if (context.access.enforced && request.name() == kRoot && request.role() == kRoot) {
    return RootIsNeeded();
  }
  auto user = FindUser(context.access, request.name());
  if (!user) return Failure(user.error());
  if (std::erase(user->roles, request.role()) == 0) return Unmet("role is not granted to the user");
  return AccessChange{.users = {*user}};
}

Edit Plan(const Context& context, const pb::AuthRoleAddRequest& request) {
  if (request.name().empty()) return InvalidArgument("role name is empty");
  if (!IsValidUserName(request.name())) return Unrepresentable(kUserNameRule);
  if (FindRole(context.access, request.name())) return Unmet("role name already exists");
  return AccessChange{.roles = {etcd_access::NewRole(request.name())}};
}

Edit Plan(const Context& context, const pb::AuthRoleDeleteRequest& request) {
  if (context.access.enforced && request.role() == kRoot) return RootIsNeeded();
  const auto role = FindRole(context.access, request.role());
  if (!role) return Failure(role.error());
  AccessChange change{.removed_roles = {role->name}};
  // The state machine does this too, but only from feature::kExistingRoles on.
  for (User user : context.access.users) {
    if (std::erase(user.roles, role->name) > 0) change.users.push_back(std::move(user));
  }
  return change;
}

Edit Plan(const Context& context, const pb::AuthRoleGrantPermissionRequest& request) {
  if (!request.has_perm()) return InvalidArgument("permission not given");
  const pb::Permission& asked = request.perm();
  if (!pb::Permission::Type_IsValid(asked.permtype())) {
    return Unrepresentable("permType must be READ, WRITE or READWRITE");
  }
  const etcd_access::Permission permission{
      static_cast<etcd_access::PermissionType>(asked.permtype()), asked.key(), asked.range_end()};
  if (etcd_access::CoversNoKey(permission)) {
    return InvalidManagement("the key is empty, or range_end does not follow it");
  }
  auto role = FindRole(context.access, request.name());
  if (!role) return Failure(role.error());
  const auto replaced = etcd_access::RemovePermission(permission, context.prefix, *role);
  if (!replaced) return Unrepresentable(replaced.error());
  const auto added = etcd_access::AddPermission(permission, context.prefix, *role);
  if (!added) return Unrepresentable(added.error());
  return AccessChange{.roles = {*role}};
}

Edit Plan(const Context& context, const pb::AuthRoleRevokePermissionRequest& request) {
  auto role = FindRole(context.access, request.role());
  if (!role) return Failure(role.error());
  const auto removed = etcd_access::RemovePermission(
      {.key = request.key(), .range_end = request.range_end()}, context.prefix, *role);
  if (!removed) return Unrepresentable(removed.error());
  if (!*removed) return Unmet("permission is not granted to the role");
  return AccessChange{.roles = {*role}};
}

}  // namespace quorate::etcd_api::policy
