// The parts of users and roles that older nodes do not understand.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "client/proto/wire.pb.h"

namespace quorate::wire {

inline constexpr std::uint32_t kEtcdAccessVersion = 14;
inline constexpr std::uint32_t kBackupsVersion = 15;

// A scrypt hash has 32 bytes and a separate salt.
inline bool HasBcryptHash(const User& user) {
  constexpr std::size_t kScryptBytes = 32;
  return user.salt().empty() && user.hash().size() != kScryptBytes && user.hash().starts_with('$');
}

inline bool NeedsEtcdAccess(const ChangeAccess& change) {
  const auto is_new_name = [](std::string_view name) {
    constexpr std::string_view kOldCharacters =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
    return name.find_first_not_of(kOldCharacters) != std::string_view::npos;
  };
  const auto is_new_user = [&](const User& user) {
    return HasBcryptHash(user) || is_new_name(user.name()) ||
           std::any_of(user.roles().begin(), user.roles().end(), is_new_name);
  };
  const auto is_new_role = [&](const Role& role) {
    return role.ranges_size() > 0 || role.joins_grants() || role.implicit() ||
           is_new_name(role.name());
  };
  return std::any_of(change.users().begin(), change.users().end(), is_new_user) ||
         std::any_of(change.roles().begin(), change.roles().end(), is_new_role);
}

inline bool GrantsBackup(const ChangeAccess& change) {
  return std::any_of(change.roles().begin(), change.roles().end(),
                     [](const Role& role) { return role.backup(); });
}

}  // namespace quorate::wire
