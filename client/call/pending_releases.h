// Lets the thread that destroys a client wait until the client's loop has finished its releases.
#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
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
  void Wait(boost::asio::io_context& loop);

 private:
  std::atomic<std::size_t> count_{0};
  std::mutex mutex_;
  std::condition_variable changed_;
  Phase phase_ = Phase::kOpen;
};

}  // namespace quorate::internal
