// Tells the peers this node's placement, and transfers leadership to a voter of higher priority.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "src/server/leader_transfer/preferred_leader_policy.h"

namespace quorate::server {

class Logger;
class PeerTransport;
class Replica;
class SlowLeaderMonitor;

// Event loop thread only. Its dependencies must outlive it.
class PreferredLeaderMonitor {
 public:
  struct Deps {
    Replica& replica;
    PeerTransport& transport;
    const SlowLeaderMonitor& slow_leader;
    const Logger& log;
  };
  PreferredLeaderMonitor(const Deps& deps, const std::string& zone, std::uint32_t priority);

  void SetPriority(std::uint32_t priority);
  // Whether a thread is slow to make progress. The peers learn of that with the next ping.
  void SetStalling(bool stalling);
  // Called once a second, after SlowLeaderMonitor::Sweep(). Returns true if it started a transfer.
  bool Sweep(raft::Time now);
  // Tells the peers at once that this node must not become the leader. No Sweep() may follow.
  void OnShutdown();
  // This node has stepped down because it could not replicate. It is unfit for a while.
  void OnGaveWay(raft::Time now) { gave_way_ = now; }

  const PreferredLeaderPolicy& policy() const { return policy_; }

 private:
  std::set<raft::NodeId> ReachedMembers(raft::Time now) const;
  Fitness OwnFitness(const Placement& placement, raft::Time now) const;
  PreferredLeaderPolicy::Input PolicyInput(raft::Time now) const;

  const Deps deps_;
  PreferredLeaderPolicy policy_;
  bool stalling_ = false;
  std::optional<raft::Time> gave_way_;
};

}  // namespace quorate::server
