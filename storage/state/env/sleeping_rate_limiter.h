// Replaces RocksDB's rate limiter, whose waiting threads can miss their wake-up (#11763, fixed in
// 8.7), and which fails an assertion if the rate falls during a request (not fixed).
#pragma once

#include <rocksdb/rate_limiter.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <thread>

#include "client/common/mutex.h"

namespace quorate::storage {

// Each request computes its own delay and sleeps, so no thread depends on another. Thread-safe.
class SleepingRateLimiter final : public rocksdb::RateLimiter {
 public:
  using Clock = std::chrono::steady_clock;
  using Priority = rocksdb::Env::IOPriority;

  explicit SleepingRateLimiter(std::int64_t bytes_per_second) : rate_(bytes_per_second) {}

  // Returns when the write may start. Flushes have a high priority, and wait only for each other.
  Clock::time_point Reserve(std::int64_t bytes, Priority priority, Clock::time_point now) {
    const std::chrono::nanoseconds cost(bytes * std::nano::den / rate_);
    const MutexLock lock(mutex_);
    all_paid_at_ = std::min(std::max(all_paid_at_, now - kBurst) + cost, now + kMaxDelay);
    if (priority == rocksdb::Env::IO_LOW) return all_paid_at_;
    urgent_paid_at_ = std::max(urgent_paid_at_, now - kBurst) + cost;
    return urgent_paid_at_;
  }

  using RateLimiter::Request;
  void Request(std::int64_t bytes, Priority priority, rocksdb::Statistics* /*stats*/) override {
    std::this_thread::sleep_until(Reserve(bytes, priority, Clock::now()));
    bytes_ += bytes;
    ++requests_;
  }
  void SetBytesPerSecond(std::int64_t bytes_per_second) override { rate_ = bytes_per_second; }
  std::int64_t GetBytesPerSecond() const override { return rate_; }
  std::int64_t GetSingleBurstBytes() const override {
    return rate_ / (std::chrono::seconds(1) / kBurst);
  }
  // Both count all priorities.
  std::int64_t GetTotalBytesThrough(Priority /*priority*/) const override { return bytes_; }
  std::int64_t GetTotalRequests(Priority /*priority*/) const override { return requests_; }

 private:
  // Limits one request and the credit for idle time, because the log's fsyncs wait behind a burst.
  static constexpr std::chrono::milliseconds kBurst{10};
  // Leaves a compaction a tenth of the rate during a flush.
  static constexpr std::chrono::milliseconds kMaxDelay = 10 * kBurst;

  std::atomic<std::int64_t> rate_;
  std::atomic<std::int64_t> bytes_{0};
  std::atomic<std::int64_t> requests_{0};
  Mutex mutex_;
  Clock::time_point all_paid_at_ QUORATE_GUARDED_BY(mutex_);
  Clock::time_point urgent_paid_at_ QUORATE_GUARDED_BY(mutex_);
};

}  // namespace quorate::storage
