// Finds the senders whose carried allowances keep the applier busy. Their writes look cheap, so no
// lane would otherwise pace them.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>

#include "raft/types.h"
#include "src/server/rpc/overrun_share.h"
#include "src/server/rpc/write_sender.h"

namespace quorate::server {

// The moving average of what a sender's recent writes have cost.
class AverageCost {
 public:
  // A write that was slow for its price counts up to four times, like a rewritten value. Its time
  // counts twice, for the flush that follows.
  void Add(std::uint64_t price, raft::Duration elapsed) {
    const auto cost = std::clamp<std::uint64_t>(2 * elapsed.count(), price, 4 * price);
    writes_ = std::min(writes_ + 1, kMaxWrites);
    value_ = ((writes_ - 1) * value_ + cost) / writes_;
  }
  std::uint64_t value() const { return value_; }

 private:
  // In most mixes, this many include an expensive write.
  static constexpr std::uint64_t kMaxWrites = 128;

  std::uint64_t writes_ = 0;
  std::uint64_t value_ = 0;
};

class HeavySenders {
 public:
  // A sender stays heavy for this long, so that neither a rest nor the gap between two of its
  // batches ends that state.
  static constexpr raft::Duration kRemembered = 2 * OverrunShare::kMaxRest;

  // Records an expensive write.
  void Charge(const WriteSender& sender, const AverageCost& average_cost, raft::Duration elapsed,
              raft::Time now) {
    OverrunShare& share = shares_[sender.Account()];
    share.Charge(elapsed, now);
    if (share.IsUsedUp(now)) heavy_[sender] = {average_cost, now + kRemembered};
  }
  // Returns null unless the sender is heavy.
  const AverageCost* AverageCostOf(const WriteSender& sender) const {
    const auto found = heavy_.find(sender);
    return found == heavy_.end() ? nullptr : &found->second.average_cost;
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
    AverageCost average_cost;
    raft::Time until{0};
  };

  std::map<WriteSender, OverrunShare> shares_;  // by account
  std::map<WriteSender, Heavy> heavy_;
  raft::Time next_sweep_{0};
};

}  // namespace quorate::server
