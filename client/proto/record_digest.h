// The digest of wire::RangeCompare. It decides what commands do, so it can never change.
#pragma once

#include <cstdint>

namespace quorate::wire {

// Adds the next key of a range to `digest`, which starts as 0. `deadline_us` is 0 without a TTL.
std::uint64_t ExtendDigest(std::uint64_t digest, std::uint64_t mod_index,
                           std::uint64_t deadline_us);

}  // namespace quorate::wire
