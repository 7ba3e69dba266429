// Admission control for a leader whose storage engine is slowing the applier down.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <limits>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/types.h"
#include "src/node/write/proposals.h"

namespace quorate::server {

// Keeps the unapplied part of the log short by queueing client writes in front of it, in order.
// Keep-alives, touches and the leader's own commands bypass the queue, so they and strong reads
// wait only for that short backlog. Not thread-safe.
class WriteThrottle {
 public:
  static constexpr std::uint64_t kUnlimited = std::numeric_limits<std::uint64_t>::max();
  // 2 s, the default timeout of a request. Most callers have given up by then.
  static constexpr raft::Duration kMaxWait{2'000'000};

  // The bytes that may enter the log now. `pressure` is storage::EngineLoad::write_pressure, and
  // `backlog_bytes` is the size of the unapplied log.
  static std::uint64_t Budget(double pressure, std::uint64_t backlog_bytes) {
    if (pressure <= 0) return kUnlimited;
    const double slack = (1 - pressure) * (1 - pressure);  // the applier's rate falls likewise
    const auto limit =
        std::max(kMinBacklogBytes, static_cast<std::uint64_t>(kMaxBacklogBytes * slack));
    return limit - std::min(limit, backlog_bytes);
  }

  bool empty() const { return queue_.empty(); }

  // Replaces `proposals` with those that may be proposed now, and queues the others. The last one
  // admitted may exceed `budget`. Returns the writes that have waited for longer than kMaxWait,
  // which the caller must reject.
  std::vector<Proposal> Admit(Proposals& proposals, std::uint64_t budget, raft::Time now) {
    if (budget == kUnlimited && queue_.empty()) return {};
    std::exchange(proposals, {}).ForEach([&](const Proposal& one, std::string_view command) {
      if (one.accepted_when_frozen || one.may_overtake || one.ticket == Proposal::kNoClient) {
        proposals.Add(one, command);
      } else {
        queue_.push_back({one, std::string(command), now});
      }
    });
    for (; !queue_.empty() && budget > 0; queue_.pop_front()) {
      proposals.Add(queue_.front().proposal, queue_.front().command);
      budget -= std::min<std::uint64_t>(budget, queue_.front().command.size());
    }
    std::vector<Proposal> expired;
    for (; !queue_.empty() && now - queue_.front().since > kMaxWait; queue_.pop_front()) {
      expired.push_back(queue_.front().proposal);
    }
    return expired;
  }

 private:
  // The unapplied log at full pressure, and as pressure begins. A longer backlog keeps the applier
  // busy, but keep-alives and strong reads wait behind it.
  static constexpr std::uint64_t kMinBacklogBytes = 8 << 10;
  static constexpr double kMaxBacklogBytes = 4 << 20;

  struct Waiting {
    Proposal proposal;
    std::string command;
    raft::Time since;
  };

  std::deque<Waiting> queue_;
};

}  // namespace quorate::server
