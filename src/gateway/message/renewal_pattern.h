// Recognizes the lease renewals that no caller waits for, which the leader may delay
// (src/server/writes/renewal_batcher.h). etcd's client libraries send their background keep-alives
// on a stream that stays open, and open a new stream for a call that returns the reply.
#pragma once

#include <chrono>
#include <cstdint>
#include <utility>

namespace quorate {

// The keep-alives of one connection of the etcd port.
class RenewalPattern {
 public:
  using Clock = std::chrono::steady_clock;

  // A younger stream may have been opened for this renewal.
  static constexpr std::chrono::seconds kMinStreamAge{1};
  // A client that renews one lease more often probably waits for each reply.
  static constexpr std::chrono::milliseconds kMinInterval{200};

  // Records a renewal, and returns true if it seems to follow a schedule. Those of a connection
  // with several leases never do, because their delays would add up if they are sent in turn.
  bool Observe(std::uint64_t lease, Clock::time_point stream_opened, Clock::time_point now) {
    const std::uint64_t previous = std::exchange(lease_, lease);
    const bool rested = now >= std::exchange(scheduled_from_, now + kMinInterval);
    return rested && now - stream_opened >= kMinStreamAge && (previous == 0 || previous == lease);
  }

  // The leader cannot see the connections of a gateway, so the gateway reports the result of
  // Observe() in WriteOptions::caller. Its other callers are even, because they are addresses.
  static std::uint64_t ReportAsScheduled(std::uint64_t caller) { return caller | kScheduledBit; }
  static bool IsReportedAsScheduled(std::uint64_t caller) { return (caller & kScheduledBit) != 0; }

 private:
  static constexpr std::uint64_t kScheduledBit = 1;

  std::uint64_t lease_ = 0;           // of the last renewal, or 0
  Clock::time_point scheduled_from_;  // an earlier renewal does not count as scheduled
};

}  // namespace quorate
