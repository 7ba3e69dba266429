// Why a strong-local read was, or was not, answered from the node's own state.
#pragma once

#include <cstdint>

namespace quorate::storage {

enum class Locality : std::uint8_t {
  kNotAsked,      // the read has another level
  kLocal,         // no committed write to its keys is missing
  kNoPrefix,      // a key is outside the global prefixes
  kOpenNotice,    // a write to a key, or a change that affects all keys, has been announced
  kOldAnchor,     // the newest applied anchor is older than the wait
  kTokenAhead,    // the token is not applied, and the read may not wait
  kMayExpire,     // a record has a TTL, a lease or a session
  kUnvisitedKeys  // the reply continues in another page, or uses a cached count
};

}  // namespace quorate::storage
