#include "src/etcd_access/permissions.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "client/proto/limits.h"

namespace quorate::etcd_access {
namespace {

// The lowest key. As the end of a range, it means that there is no end.
constexpr std::string_view kZeroByte("\0", 1);

// The etcd keys that a grant covers.
struct Bounds {
  std::string key;
  std::string range_end;
  bool clipped = false;  // the grant also covers keys outside the prefix
};

std::optional<Bounds> BoundsOf(const RangeGrant& grant, std::string_view prefix) {
  const bool starts_inside = grant.first.starts_with(prefix);
  std::string key = starts_inside ? grant.first.substr(prefix.size()) : "";
  if (!grant.last) return key.empty() ? std::nullopt : std::optional(Bounds{key, ""});
  if (key.empty()) key = kZeroByte;
  const std::string& last = *grant.last;
  if (!starts_inside && grant.first > prefix) return std::nullopt;
  // This includes the end at the lowest key, which etcd would read as no end.
  if (!last.empty() && last <= std::string(prefix).append(kZeroByte)) return std::nullopt;
  if (!last.empty() && last.starts_with(prefix)) {
    return Bounds{key, last.substr(prefix.size()), !starts_inside};
  }
  return Bounds{key, std::string(kZeroByte), !starts_inside || last != PrefixEnd(prefix)};
}

std::optional<Bounds> BoundsOf(const Grant& grant, std::string_view prefix) {
  return BoundsOf(RangeGrant{grant.prefix, PrefixEnd(grant.prefix)}, prefix);
}

std::optional<std::string> AsKeyPrefix(const Permission& permission) {
  if (permission.key == kZeroByte && permission.range_end == kZeroByte) return "";
  if (permission.range_end.empty() || permission.range_end != PrefixEnd(permission.key)) {
    return std::nullopt;
  }
  return permission.key;
}

std::optional<std::string> NativeEnd(std::string_view range_end, std::string_view prefix) {
  if (range_end.empty()) return std::nullopt;
  return range_end == kZeroByte ? PrefixEnd(prefix) : std::string(prefix).append(range_end);
}

}  // namespace

bool CoversNoKey(const Permission& permission) {
  if (permission.key.empty()) return true;  // etcd compares it as the highest key
  const std::string& end = permission.range_end;
  return !end.empty() && end != kZeroByte && end <= permission.key;
}

Validation<> AddPermission(const Permission& permission, std::string_view prefix, Role& role) {
  if (permission.type > PermissionType::kReadWrite) {
    return std::unexpected("the type of the permission is unknown");
  }
  if (CoversNoKey(permission)) return std::unexpected("the range contains no key");
  const std::size_t longest = std::max(permission.key.size(), permission.range_end.size());
  if (prefix.size() + longest > wire::kMaxKeyBytes) {
    return std::unexpected("the bounds of a permission are limited to " +
                           std::to_string(wire::kMaxKeyBytes - prefix.size()) + " bytes");
  }
  const bool read = permission.type != PermissionType::kWrite;
  const bool write = permission.type != PermissionType::kRead;
  const std::optional<std::string> key_prefix = AsKeyPrefix(permission);
  if (key_prefix && role.grants.size() < wire::kMaxAccessNames) {
    role.grants.push_back({std::string(prefix) + *key_prefix, read, write, read});
  } else if (role.ranges.size() < wire::kMaxRangeGrants) {
    role.ranges.push_back({std::string(prefix) + permission.key,
                           NativeEnd(permission.range_end, prefix), read, write, read});
  } else {
    return std::unexpected("a role is limited to " + std::to_string(wire::kMaxRangeGrants) +
                           " keys and ranges. Divide them between several roles");
  }
  role.joins_grants = true;
  return {};
}

std::expected<bool, std::string> RemovePermission(const Permission& keys, std::string_view prefix,
                                                  Role& role) {
  const std::string_view key = keys.key.empty() ? kZeroByte : std::string_view(keys.key);
  bool clipped = false;
  const auto matches = [&](const auto& grant) {
    const std::optional<Bounds> bounds = BoundsOf(grant, prefix);
    if (!bounds || bounds->key != key || bounds->range_end != keys.range_end) return false;
    clipped = clipped || bounds->clipped;
    return true;
  };
  Role rest = role;
  const std::size_t removed =
      std::erase_if(rest.grants, matches) + std::erase_if(rest.ranges, matches);
  if (clipped) {
    return std::unexpected(
        "the role's grant also covers keys outside the history prefix. Change it with `quorate "
        "role set`");
  }
  role = std::move(rest);
  return removed > 0;
}

std::vector<Permission> PermissionsOf(const Role& role, std::string_view prefix) {
  std::vector<Permission> permissions;
  const auto add = [&](const auto& grant) {
    const std::optional<Bounds> bounds = BoundsOf(grant, prefix);
    if (!bounds || (!grant.read && !grant.write)) return;
    const auto if_writing = grant.read ? PermissionType::kReadWrite : PermissionType::kWrite;
    permissions.push_back(
        {grant.write ? if_writing : PermissionType::kRead, bounds->key, bounds->range_end});
  };
  std::ranges::for_each(role.grants, add);
  std::ranges::for_each(role.ranges, add);
  std::ranges::stable_sort(permissions, {}, &Permission::key);
  return permissions;
}

}  // namespace quorate::etcd_access
