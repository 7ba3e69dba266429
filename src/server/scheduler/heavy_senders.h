// Finds the senders whose carried allowances keep the applier busy. Their writes look cheap, so no
// lane would otherwise pace them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>

#include "raft/types.h"
#include "src/server/scheduler/overrun_share.h"
#include "src/server/scheduler/write_demand.h"
#include "src/server/scheduler/write_sender.h"

namespace quorate::server {

// The moving average of what a sender's recent writes have cost their chain.
class AverageCost {
 public:
  void Add(const WriteUsage& used);
  // Twice the average, because costs vary. The penalty for rewriting counts towards that margin.
  std::uint64_t WithMargin() const { return spent_ + std::max(spent_, penalty_); }

 private:
  std::uint64_t writes_ = 0;
  std::uint64_t spent_ = 0;
  std::uint64_t penalty_ = 0;
};

// The senders of a user share one OverrunShare. Those whose writes exceed it are heavy.
class HeavySenders {
 public:
  // Records an expensive write that a balance has paid for.
  void Charge(const WriteSender& sender, const AverageCost& average, const WriteUsage& used,
              raft::Time now);
  // A deferred sender has not shown its cost yet, and is assumed to be like its user's heavy ones.
  void OnDeferred(const WriteSender& sender);
  // Returns null unless the sender is heavy.
  AverageCost* Find(const WriteSender& sender);
  void Sweep(raft::Time now);

 private:
  struct Heavy {
    AverageCost average;
    raft::Time until{0};
  };
  struct Account {
    OverrunShare share{OverrunShare::kLongCredit};
    std::optional<Heavy> latest;
  };

  std::map<WriteSender, Account> accounts_;
  std::map<WriteSender, Heavy> heavy_;
};

}  // namespace quorate::server
