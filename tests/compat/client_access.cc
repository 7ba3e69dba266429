// The types and fields of 0.9.0. Compiling this file is the test.
#include "quorate/client.h"

namespace quorate::compat_access {

AccessChange UseRangesAndHashes() {
  const RangeGrant range{.first = "a", .last = "c", .read = true, .write = true, .watch = true};
  const Role role{.name = "r", .ranges = {range}, .joins_grants = true, .implicit = false};
  return {.users = {User{.name = "system:node", .bcrypt_hash = "$2a$"}}, .roles = {role}};
}

}  // namespace quorate::compat_access
