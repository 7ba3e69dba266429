// The input of the digest in wire::RangeCompare. It decides what commands do, so it never changes.
#pragma once

#include <array>
#include <cstdint>

namespace quorate::wire {

// The digest of a range starts as 0. Each key replaces it by Fnv1a64() of these bytes, with the
// digest so far as the seed. `deadline_us` is 0 without a TTL.
std::array<char, 16> DigestInput(std::uint64_t mod_index, std::uint64_t deadline_us);

}  // namespace quorate::wire
