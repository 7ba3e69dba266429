// Tells a slow reader from one that has stopped, by the bytes that its TCP has acknowledged.
// Writes to the socket cannot show that, because the kernel accepts them megabytes apart.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "raft/types.h"

namespace quorate::server {

class ReaderPace {
 public:
  // The socket has stopped accepting output.
  void OnBacklog(raft::Time now) {
    settled_at_ = now + kSettleTime;
    delivered_.reset();
  }

  // Call it at least once a second during a backlog. Returns true if `delivered` has grown.
  bool Observe(std::int64_t delivered, raft::Time now) {
    if (now < settled_at_) return false;
    if (!delivered_) {
      delivered_ = delivered;
      stalls_at_ = std::max(stalls_at_, now + kFirstCredit);
    }
    if (delivered <= *delivered_) return false;
    const raft::Duration earned = (delivered - *delivered_) * kCreditPerByte;
    stalls_at_ = std::min(std::max(stalls_at_, now - kFirstCredit) + earned, now + kMaxCredit);
    delivered_ = delivered;
    return true;
  }

  void GrantFullCredit(raft::Time now) { stalls_at_ = now + kMaxCredit; }

  bool HasStalled(raft::Time now) const { return delivered_ && now > stalls_at_; }

 private:
  // At first the peer's kernel fills its buffer, whether or not the program reads.
  static constexpr raft::Duration kSettleTime = std::chrono::milliseconds(200);
  // A reader that takes nothing has thus stalled a second after its backlog began.
  static constexpr raft::Duration kFirstCredit = std::chrono::milliseconds(800);
  // This requires 16 kB/s, so a trickle cannot keep a megabyte for much more than a minute.
  static constexpr raft::Duration kCreditPerByte = std::chrono::microseconds(62);
  // A receive window reopens in steps of 64 KiB or more, which take 4 s at that rate.
  static constexpr raft::Duration kMaxCredit = std::chrono::seconds(5);

  raft::Time settled_at_{0};
  raft::Time stalls_at_{0};
  std::optional<std::int64_t> delivered_;  // at the last observation of this backlog
};

}  // namespace quorate::server
