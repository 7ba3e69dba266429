// src/etcd_access maps etcd's users and roles to the native ones, and back. Reading order:
//
//   policy.h        this file: all users and roles, for conversions and snapshots
//   permissions.h   the permissions of one role
//   bcrypt.h        password hashes
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "quorate/access.h"
#include "src/etcd_access/permissions.h"

namespace quorate::etcd_access {

// etcd's administrator role, and the user that must have it.
inline constexpr std::string_view kRoot = "root";

struct EtcdRole {
  std::string name{};
  std::vector<Permission> permissions{};

  friend bool operator==(const EtcdRole&, const EtcdRole&) = default;
};

struct EtcdUser {
  std::string name{};
  std::string password_hash{};  // bcrypt; empty: no password
  std::vector<std::string> roles{};
  bool has_native_password = false;  // etcd cannot verify it, but must accept a new one

  friend bool operator==(const EtcdUser&, const EtcdUser&) = default;
};

struct Policy {
  bool enabled = false;
  std::vector<EtcdUser> users{};
  std::vector<EtcdRole> roles{};

  friend bool operator==(const Policy&, const Policy&) = default;
};

struct Conversion {
  AccessChange change{};
  std::vector<std::string> problems{};  // a printable line for each part that `change` lacks
  std::vector<std::string> warnings{};  // likewise, for those that have no effect
};

// A role without permissions, as RoleAdd creates it.
Role NewRole(std::string_view name);
// etcd lets users have the role `root` without its existing. This role stands in for it.
Role ImplicitRootRole();
bool IsAdministrator(const Access& access, const User& user);

// Permissions that cover no key, and names of missing roles, are dropped. The total size is not
// checked.
Conversion ToNative(const Policy& policy, std::string_view history_prefix);
// Exactly the administrators get the role `root`. Quotas, scrypt hashes, watch-only grants and keys
// outside the prefix are left out.
Policy ToEtcd(const Access& access, std::string_view history_prefix);

}  // namespace quorate::etcd_access
