// Tells the two kinds of a user's password hash apart.
#pragma once

#include <cstddef>

#include "client/proto/wire.pb.h"

namespace quorate::wire {

// A scrypt hash has 32 bytes and a separate salt.
inline bool HasBcryptHash(const User& user) {
  constexpr std::size_t kScryptBytes = 32;
  return user.salt().empty() && user.hash().size() != kScryptBytes && user.hash().starts_with('$');
}

}  // namespace quorate::wire
