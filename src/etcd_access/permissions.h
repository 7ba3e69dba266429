// Maps the permissions of an etcd role to the grants of a native role, and back. `prefix` is the
// history prefix, under which etcd's keys are stored.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/validation.h"
#include "quorate/access.h"

namespace quorate::etcd_access {

// The numbers are etcd's. Reading includes watching.
enum class PermissionType : std::uint8_t { kRead = 0, kWrite = 1, kReadWrite = 2 };

struct Permission {
  PermissionType type = PermissionType::kRead;
  std::string key{};
  std::string range_end{};  // empty: only `key`; a zero byte: no upper bound

  friend bool operator==(const Permission&, const Permission&) = default;
};

// Current releases of etcd reject such a permission. Older ones store it, and it allows nothing.
bool CoversNoKey(const Permission& permission);
// Adds a grant for exactly the same etcd keys, or leaves the role unchanged.
Validation<> AddPermission(const Permission& permission, std::string_view prefix, Role& role);
// Removes the grants with the bounds of `keys`, and returns whether there were any. Fails if one of
// them also covers keys outside the prefix.
std::expected<bool, std::string> RemovePermission(const Permission& keys, std::string_view prefix,
                                                  Role& role);
// Returns what the role may read or write under the prefix, sorted by key.
std::vector<Permission> PermissionsOf(const Role& role, std::string_view prefix);

}  // namespace quorate::etcd_access
