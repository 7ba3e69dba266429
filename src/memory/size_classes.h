// Sums the memory of holders by their size, which shows whether a connection is one of a crowd.
#pragma once

#include <array>
#include <atomic>
#include <bit>
#include <cstddef>

namespace quorate::memory {

// Each class spans a factor of two. Holders outside the range are not counted. Thread-safe.
class SizeClasses {
 public:
  static constexpr std::size_t kClasses = 6;
  static constexpr std::size_t kMinBytes = 128 << 10;  // exclusive
  static constexpr std::size_t kMaxBytes = kMinBytes << kClasses;

  void OnResize(std::size_t before, std::size_t after) {
    if (IsCounted(after)) totals_.at(ClassOf(after)).fetch_add(after);
    if (IsCounted(before)) totals_.at(ClassOf(before)).fetch_sub(before);
  }
  // The memory of all holders in the class of `bytes` and the classes below it.
  std::size_t TotalUpTo(std::size_t bytes) const {
    std::size_t total = 0;
    for (std::size_t i = 0; i < kClasses && (kMinBytes << i) < bytes; ++i) total += totals_.at(i);
    return total;
  }

 private:
  static bool IsCounted(std::size_t bytes) { return bytes > kMinBytes && bytes <= kMaxBytes; }
  static std::size_t ClassOf(std::size_t bytes) {
    return std::bit_width((bytes - 1) / kMinBytes / 2);
  }

  std::array<std::atomic<std::size_t>, kClasses> totals_{};
};

}  // namespace quorate::memory
