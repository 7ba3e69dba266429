// A histogram with fixed buckets, cheap enough to update for every request.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace quorate::server {

// Exponential buckets: bucket i counts values in (lowest * 2^(i-1), lowest * 2^i].
template <std::uint64_t lowest, std::size_t buckets>
struct Histogram {
  static constexpr std::size_t kBuckets = buckets;

  void Observe(std::uint64_t value) {
    const std::size_t bucket =
        value <= lowest ? 0 : static_cast<std::size_t>(std::bit_width((value - 1) / lowest));
    ++counts[bucket < buckets ? bucket : buckets];
    sum += value;
  }
  static constexpr std::uint64_t UpperBound(std::size_t bucket) { return lowest << bucket; }

  std::array<std::uint64_t, buckets + 1> counts{};  // the last is the overflow bucket
  std::uint64_t sum = 0;
};

using LatencyHistogram = Histogram<50, 21>;  // 50 us to 52 s, in microseconds
using EntriesHistogram = Histogram<1, 15>;   // 1 to 16,384
using BytesHistogram = Histogram<256, 17>;   // 256 B to 16 MiB

}  // namespace quorate::server
