// Decides how long the leader holds a lease renewal, so that the renewals of many clients share an
// append and an fsync. Replica::Write() does the holding, and any other write ends it.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>

#include "raft/types.h"

namespace quorate::server {

// Sees only the renewals that follow a schedule (RenewalPattern). It has no clock, and is not
// thread-safe.
class RenewalBatcher {
 public:
  // Below the time after which a client pings a silent node.
  static constexpr raft::Duration kMaxWait = std::chrono::milliseconds(50);
  // A larger batch would save little more, and delay the write that ends its wait.
  static constexpr std::size_t kMaxBatch = 64;
  // The wait of a smaller batch counts as wasted.
  static constexpr std::size_t kMinBatch = 4;

  struct Arrival {
    raft::Time at{0};
    raft::Duration timeout{0};  // of the request
    raft::Duration ttl{0};      // of the lease
    raft::Duration left{0};     // of that TTL
  };

  // Returns the latest time at which the renewal must be proposed, or nullopt if that is now.
  // `held` is the number of renewals that wait already.
  std::optional<raft::Time> HoldUntil(const Arrival& arrival, std::size_t held);

 private:
  void CloseBatch(raft::Time now);

  raft::Time last_arrival_ = raft::Time::min();
  raft::Time opened_{0};  // when the latest batch began
  std::size_t size_ = 0;  // of that batch, or 0 once it has been judged
  // Each wasted wait moves this further into the future, and a useful one resets it.
  raft::Time repaid_at_{0};
};

}  // namespace quorate::server
