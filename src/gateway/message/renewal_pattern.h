// Tells a client that keeps one lease alive on a schedule from one that renews many in turn. The
// leader may delay only the first kind (src/server/writes/renewal_batcher.h), because the delays of
// the second would add up.
#pragma once

#include <chrono>
#include <cstdint>
#include <utility>

namespace quorate {

// The lease renewals of one client connection, on any port. Their timing alone would not suffice,
// because a caller that renews in turn over a slow link looks like many independent clients.
class RenewalPattern {
 public:
  using Clock = std::chrono::steady_clock;

  // A younger connection may have been opened for this renewal. The time covers the handshakes.
  static constexpr std::chrono::seconds kMinConnectionAge{1};
  // A client that renews one lease more often probably waits for each reply.
  static constexpr std::chrono::milliseconds kMinInterval{200};

  explicit RenewalPattern(Clock::time_point opened = Clock::now())
      : scheduled_from_(opened + kMinConnectionAge) {}

  // Records a renewal, and returns true if it seems to follow a schedule.
  bool Observe(std::uint64_t lease, Clock::time_point now) {
    const std::uint64_t previous = std::exchange(lease_, lease);
    const bool rested = now >= std::exchange(scheduled_from_, now + kMinInterval);
    return rested && (previous == 0 || previous == lease);
  }

  // The leader cannot see the connections of a gateway, so the gateway reports the result of
  // Observe() in WriteOptions::caller. Its other callers are even, because they are addresses.
  std::uint64_t ObserveAsGateway(std::uint64_t lease, std::uint64_t caller) {
    return Observe(lease, Clock::now()) ? caller | kScheduledBit : caller;
  }
  static bool IsReportedAsScheduled(std::uint64_t caller) { return (caller & kScheduledBit) != 0; }

 private:
  static constexpr std::uint64_t kScheduledBit = 1;

  std::uint64_t lease_ = 0;           // of the last renewal, or 0
  Clock::time_point scheduled_from_;  // an earlier renewal does not count as scheduled
};

}  // namespace quorate
