// Counts the hits and misses of a cache.
#pragma once

#include <atomic>
#include <cstdint>

#include "storage/state/engine_stats.h"

namespace quorate::storage {

// Thread-safe.
class LookupCounter {
 public:
  void Add(const CacheLookups& lookups) {
    if (lookups.hits != 0) hits_.fetch_add(lookups.hits, std::memory_order_relaxed);
    if (lookups.misses != 0) misses_.fetch_add(lookups.misses, std::memory_order_relaxed);
  }
  CacheLookups total() const {
    return {hits_.load(std::memory_order_relaxed), misses_.load(std::memory_order_relaxed)};
  }

 private:
  std::atomic<std::uint64_t> hits_{0};
  std::atomic<std::uint64_t> misses_{0};
};

}  // namespace quorate::storage
