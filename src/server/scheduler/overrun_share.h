// Limits work that no request has declared to a fifth of the applier's time.
#pragma once

#include <algorithm>
#include <chrono>

#include "raft/types.h"

namespace quorate::server {

class OverrunShare {
 public:
  // The default timeout of a request. A longer rest would fail every write that waits for it.
  static constexpr raft::Duration kMaxRest = std::chrono::seconds(2);

  void Charge(raft::Duration elapsed, raft::Time now) {
    rests_until_ =
        std::min(std::max(rests_until_, now - kCredit) + kPeriodFactor * elapsed, now + kMaxRest);
  }
  void RestUntil(raft::Time time) { rests_until_ = std::max(rests_until_, time); }
  bool IsUsedUp(raft::Time now) const { return now < rests_until_; }

 private:
  // This much rest is skipped, so that a short burst is not slowed down.
  static constexpr raft::Duration kCredit = std::chrono::milliseconds(750);
  // Work and rest together last this multiple of the work. A higher value favours cheap writes over
  // the throughput of overruns.
  static constexpr int kPeriodFactor = 5;

  raft::Time rests_until_ = raft::Time::min();
};

}  // namespace quorate::server
