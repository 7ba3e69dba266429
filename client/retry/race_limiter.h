// Keeps races between nodes rare unless they help, so that they cannot feed an overload.
#pragma once

#include <algorithm>
#include <chrono>

namespace quorate::internal {

// Each race doubles the time that a read waits before it asks another node, and takes that back if
// the other node wins. Races against one sick node are therefore free. If all nodes are slow, the
// delay grows until few reads reach it. This class has no socket, timer or clock.
class RaceLimiter {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // The delay before a race, for a read that a healthy node answers well within `usual`.
  std::chrono::nanoseconds Delay(std::chrono::nanoseconds usual) const {
    return usual * (1 << doublings_);
  }
  // When a node last answered slowly, or a read timed out.
  Time last_slow_read() const { return last_slow_read_; }
  bool is_calm(Time now) const { return now - last_slow_read_ >= kPeriod; }

  void OnRaceStarted(Time now) {
    if (doublings_ == 0) StartPeriod(now);
    doublings_ = std::min(doublings_ + 1, kMaxDoublings);
  }
  // A node that was asked later has answered first. Among slow nodes, that is mere chance.
  void OnRaceWon() {
    if (timely_reads_ == kStreak) doublings_ = std::max(doublings_ - 1, 0);
  }

  // No node has answered a race promptly, so reads that take as long need not try again.
  void OnRaceWasSlow(std::chrono::nanoseconds took, std::chrono::nanoseconds usual) {
    while (doublings_ < kMaxDoublings && Delay(usual) <= took) ++doublings_;
  }

  // `took` is the time of the attempt that ended the read, and not the read's whole time.
  void OnReadEnded(std::chrono::nanoseconds took, std::chrono::nanoseconds usual, Time now) {
    const bool slow = took >= usual;
    if (slow) last_slow_read_ = now;
    Extend(prompt_reads_, !slow);
    Extend(timely_reads_, !slow || 2 * took < Delay(usual));
    if (doublings_ > 0) Forget(now);
  }

 private:
  // One doubling is forgotten after both this time and this many reads. That allows lost races for
  // 1.6 % of the reads, which leaves room below 5 % for the first few, and for those that are won.
  static constexpr std::chrono::seconds kPeriod{2};
  static constexpr int kReadsPerPeriod = 64;
  // This many reads in a row are unlikely to be quick if all nodes are slow.
  static constexpr int kStreak = 8;
  // The shortest delay of 10 ms then exceeds the minute for which a node keeps a request.
  static constexpr int kMaxDoublings = 13;

  static void Extend(int& streak, bool continues) {
    streak = continues ? std::min(streak + 1, kStreak) : 0;
  }

  void Forget(Time now) {
    period_reads_ = std::min(period_reads_ + 1, kReadsPerPeriod);
    if (now - period_began_ < kPeriod) return;
    if (prompt_reads_ == kStreak && is_calm(now)) {
      doublings_ = 0;
    } else if (period_reads_ == kReadsPerPeriod) {
      --doublings_;
      StartPeriod(now);
    }
  }

  void StartPeriod(Time now) {
    period_began_ = now;
    period_reads_ = 0;
  }

  int doublings_ = 0;
  int prompt_reads_ = kStreak;  // in a row, within the usual time
  int timely_reads_ = kStreak;  // in a row, within that or half of the delay
  int period_reads_ = 0;
  Time period_began_{};
  Time last_slow_read_{};
};

}  // namespace quorate::internal
