// Finds the senders whose carried allowances keep the applier busy. Their writes look cheap, so no
// lane would otherwise pace them.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>

#include "raft/types.h"
#include "src/server/rpc/overrun_share.h"
#include "src/server/rpc/write_sender.h"

namespace quorate::server {

class HeavySenders {
 public:
  // A sender stays heavy for this long, so that neither a rest nor the gap between two of its
  // batches ends that state.
  static constexpr raft::Duration kRemembered = 2 * OverrunShare::kMaxRest;

  // Records an expensive write. `average_cost` is that of its sender's recent writes.
  void Charge(const WriteSender& sender, std::uint64_t average_cost, raft::Duration elapsed,
              raft::Time now) {
    OverrunShare& share = shares_[sender.Account()];
    share.Charge(elapsed, now);
    if (share.IsUsedUp(now)) heavy_[sender] = {average_cost, now + kRemembered};
  }
  // Returns 0 unless the sender is heavy.
  std::uint64_t AverageCostOf(const WriteSender& sender) const {
    const auto found = heavy_.find(sender);
    return found == heavy_.end() ? 0 : found->second.average_cost;
  }
  void Sweep(raft::Time now) {
    if (now < next_sweep_) return;
    next_sweep_ = now + std::chrono::seconds(1);
    std::erase_if(heavy_, [now](const auto& one) { return one.second.until <= now; });
    std::erase_if(shares_,
                  [now](const auto& one) { return !one.second.IsUsedUp(now - kRemembered); });
  }

 private:
  struct Heavy {
    std::uint64_t average_cost = 0;
    raft::Time until{0};
  };

  std::map<WriteSender, OverrunShare> shares_;  // by account
  std::map<WriteSender, Heavy> heavy_;
  raft::Time next_sweep_{0};
};

}  // namespace quorate::server
