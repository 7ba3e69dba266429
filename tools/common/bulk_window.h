// Sizes the outstanding bytes of a bulk write by the rate at which they are acknowledged. The
// window fills the path to the followers' disks, and adds only a short queue for other clients.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace quorate::tools {

// It has no clock, and is not thread-safe.
class BulkWindow {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // At 1 Mbit/s, the first two take half a second and an eighth of a second.
  static constexpr std::size_t kInitialBytes = 64 << 10;
  static constexpr std::size_t kMinBytes = 16 << 10;
  // Half of what a node accepts on one connection.
  static constexpr std::size_t kMaxBytes = 8 << 20;

  // One request, and the state in which it was sent.
  struct Flight {
    std::size_t bytes = 0;
    bool unqueued = false;  // as little as possible was ahead of it
    std::uint64_t acknowledged_before = 0;
    Time sent{};
  };

  explicit BulkWindow(std::size_t bytes = kInitialBytes) : bytes_(bytes) {}

  std::size_t bytes() const { return bytes_; }

  Flight OnSent(std::size_t bytes, Time now) {
    const Flight flight{bytes, in_flight_ == 0 || bytes_ == kMinBytes, acknowledged_, now};
    in_flight_ += bytes;
    return flight;
  }

  void OnFailed(const Flight& flight) { in_flight_ -= flight.bytes; }

  void OnAcknowledged(const Flight& flight, Time now) {
    in_flight_ -= flight.bytes;
    acknowledged_ += flight.bytes;
    const Seconds latency = now - flight.sent;
    UpdateBaseLatency(flight, latency);
    const Seconds target = base_latency_ + kQueueTime;
    const double gain = target / std::max(latency, target / kMaxGain);
    const auto delivered = static_cast<double>(acknowledged_ - flight.acknowledged_before);
    // A prompt reply never shrinks the window, because the input may have been the limit. A late
    // one shrinks it by at least one request.
    const double fitting = latency <= target
                               ? std::max(static_cast<double>(bytes_), delivered * gain)
                               : (delivered - static_cast<double>(flight.bytes)) * gain;
    bytes_ = std::clamp(static_cast<std::size_t>(fitting), kMinBytes, kMaxBytes);
  }

 private:
  using Seconds = std::chrono::duration<double>;

  // Half of the default election timeout, because heartbeats may wait in the same queue.
  static constexpr Seconds kQueueTime{0.25};
  // The growth per round trip is limited, because a rate limiter lets a first burst pass at once.
  static constexpr double kMaxGain = 3;
  // Any further latency is taken for a queue. The first limit is the longest wait for a global
  // prefix. The second is lower, because a large request's latency may be its own transfer.
  static constexpr Seconds kMaxBaseLatency{1};
  static constexpr Seconds kMaxBaseLatencyIfLarge{0.5};

  // Only a request with little ahead of it can show that the path has become longer.
  void UpdateBaseLatency(const Flight& flight, Seconds latency) {
    if (flight.unqueued) {
      base_latency_ = flight.bytes <= kInitialBytes ? kMaxBaseLatency : kMaxBaseLatencyIfLarge;
    }
    base_latency_ = std::min(base_latency_, latency);
  }

  std::size_t bytes_;
  std::size_t in_flight_ = 0;
  std::uint64_t acknowledged_ = 0;
  Seconds base_latency_ = kMaxBaseLatencyIfLarge;  // of a request that waits in no queue
};

}  // namespace quorate::tools
