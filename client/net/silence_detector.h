// Tells a node that is gone from one that is slow. When a request stays unanswered, the connection
// sends a ping, which a node answers without its disk or its peers. The node counts as silent from
// the time that this reply is overdue until it sends anything.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace quorate::internal {

// It has no socket, timer or clock.
class SilenceDetector {
 public:
  using Time = std::chrono::steady_clock::time_point;

  enum class Action : std::uint8_t { kNone, kPing, kReportSilence };

  void OnSent(Time now) {
    if (state_ != State::kAnswered) return;
    state_ = State::kWaiting;
    since_ = now;
  }
  void OnReceived() { state_ = State::kAnswered; }

  bool silent() const { return state_ == State::kSilent; }
  // TCP can take minutes to resume a connection, or to notice that it is dead.
  bool SeemsDead(Time now) const { return silent() && now - since_ >= kTimeToSeemDead; }
  // The time of the unanswered ping, while silent().
  Time pinged_at() const { return since_; }
  // Whether Check() is needed, at NextCheck().
  bool waiting() const { return state_ == State::kWaiting || state_ == State::kPinged; }

  Time NextCheck(std::chrono::nanoseconds round_trip) const {
    round_trip = std::min(round_trip, kMaxRoundTrip);
    return since_ + (state_ == State::kWaiting ? std::max(kMinTimeToPing, 2 * round_trip)
                                               : std::max(kMinTimeForPing, 3 * round_trip));
  }

  Action Check(Time now, std::chrono::nanoseconds round_trip) {
    if (!waiting() || now < NextCheck(round_trip)) return Action::kNone;
    if (state_ == State::kWaiting) since_ = now;
    state_ = state_ == State::kWaiting ? State::kPinged : State::kSilent;
    return silent() ? Action::kReportSilence : Action::kPing;
  }

 private:
  enum class State : std::uint8_t { kAnswered, kWaiting, kPinged, kSilent };

  // The sum is below the default election timeout, so a client is ready for the next leader.
  static constexpr std::chrono::nanoseconds kMinTimeToPing = std::chrono::milliseconds(100);
  static constexpr std::chrono::nanoseconds kMinTimeForPing = std::chrono::milliseconds(300);
  // A longer measurement comes from a queue, which may be long gone.
  static constexpr std::chrono::nanoseconds kMaxRoundTrip = std::chrono::milliseconds(500);
  // Counted from the ping. It allows three of TCP's retransmissions, and leaves time to reconnect
  // within the 6 s that the keep-alive of a default lock has.
  static constexpr std::chrono::seconds kTimeToSeemDead{2};

  State state_ = State::kAnswered;
  Time since_{};
};

}  // namespace quorate::internal
