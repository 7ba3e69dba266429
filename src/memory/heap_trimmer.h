// Keeps freed heap memory from counting against the budget.
#pragma once

#include <cstdint>
#include <stop_token>
#include <thread>

namespace quorate::memory {

// The resident memory of this process, or 0 if it is unknown.
std::uint64_t ResidentBytes();

// The allocator gives each thread an arena, and keeps freed memory for that arena alone. Without
// trimming, a process therefore holds the sum of its threads' peaks, even if they never coincide.
// Create one for the process.
class HeapTrimmer {
 public:
  // Configures the allocator for `budget`, and starts a thread that returns free pages to the
  // kernel whenever resident memory grows beyond two thirds of it.
  explicit HeapTrimmer(std::uint64_t budget);

 private:
  void Run(const std::stop_token& stop) const;

  const std::uint64_t budget_;
  std::jthread thread_;
};

}  // namespace quorate::memory
