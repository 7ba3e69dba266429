// The hash of a member's whole state at one Verify command. Members exchange these in pings.
#pragma once

#include <cstddef>
#include <cstdint>

#include "raft/types.h"

namespace quorate::server {

struct StateHash {
  raft::Index index = 0;
  std::uint64_t hash = 0;

  friend bool operator==(const StateHash&, const StateHash&) = default;
};

// A ping carries the latest few, because members finish hashing at different times.
inline constexpr std::size_t kMaxStateHashesPerPing = 4;

}  // namespace quorate::server
