// The order in which benchmarks load their keys. Keys that are written in sorted order need no
// compaction and have adjacent values, which would make later reads unrealistically fast.
#pragma once

#include <bit>
#include <cstdint>

namespace quorate::tools {

// A fixed pseudorandom permutation of the numbers below `count`, which needs no memory.
constexpr std::uint64_t Shuffled(std::uint64_t number, std::uint64_t count) {
  constexpr std::uint64_t kOddFactor = 0x9e37'79b9'7f4a'7c15;
  const std::uint64_t mask = std::bit_ceil(count) - 1;
  const int shift = std::popcount(mask) / 2 + 1;
  // Each round permutes the numbers up to `mask`, so repeating it leads back below `count`.
  do {
    for (int round = 0; round < 3; ++round) {
      number = (number * kOddFactor + 1) & mask;
      number ^= number >> shift;
    }
  } while (number >= count);
  return number;
}

}  // namespace quorate::tools
