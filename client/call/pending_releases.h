// Lets the thread that destroys a client wait until the client's loop has finished its releases.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>

namespace quorate::internal {

// How long releases continue after Close(). This covers an election with the default timeouts.
inline constexpr std::chrono::milliseconds kMaxReleaseTime{2'000};

// Thread-safe. It counts abandoned sessions, and calls with Operation::releases.
class PendingReleases {
 public:
  enum class Phase : std::uint8_t { kOpen, kClosing, kClosed };

  void Add() { ++count_; }
  void Remove() { --count_; }

  void SetPhase(Phase phase) {
    const std::lock_guard lock(mutex_);
    phase_ = phase;
    changed_.notify_all();
  }

  // Call it after asking the loop to close the client. Returns at once if no release is pending.
  void Wait() {
    if (count_ == 0) return;
    std::unique_lock lock(mutex_);
    if (!changed_.wait_for(lock, kMaxLoopDelay, [this] { return phase_ != Phase::kOpen; })) return;
    changed_.wait_for(lock, kMaxReleaseTime, [this] { return phase_ == Phase::kClosed; });
  }

 private:
  // Asio cannot tell whether any thread runs a loop. One that does not react in this time is idle.
  // Destructors allow a running callback the same time.
  static constexpr std::chrono::milliseconds kMaxLoopDelay{1'000};

  std::atomic<std::size_t> count_{0};
  std::mutex mutex_;
  std::condition_variable changed_;
  Phase phase_ = Phase::kOpen;
};

}  // namespace quorate::internal
