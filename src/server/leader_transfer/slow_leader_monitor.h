// src/server/leader_transfer moves leadership away from a slow leader, and to the preferred one.
// Reading order:
//
//   slow_leader_monitor.h       this file: measures this node, tells the peers, starts the transfer
//   leader_transfer_policy.h    decides when a leader is too slow, and which voter takes over
//   preferred_leader_monitor.h  reports this node's priority and fitness, starts the transfer
//   preferred_leader_policy.h   decides when a voter with a higher priority takes over
//   stalled_leader_policy.h     decides who takes over from a leader with a stalled thread
//   replication_policy.h        decides who takes over from a leader that cannot replicate
//   successor_ranking.h         ranks the voters for all of these policies
//   handover.h                  tries the ranked voters in turn, also for a leader that shuts down
//
// The transfer itself is Raft::TransferLeadership() in raft/leader_transfer.cc. An operator's
// request for one is served by src/server/service/leader_transfer_handler.cc.
#pragma once

#include "src/server/leader_transfer/leader_transfer_policy.h"

namespace quorate::server {

class Logger;
class PeerTransport;
class Replica;

// Event loop thread only.
class SlowLeaderMonitor {
 public:
  // The arguments must outlive this object.
  SlowLeaderMonitor(Replica& replica, PeerTransport& transport, const Logger& log)
      : replica_(replica), transport_(transport), log_(log) {}

  // Set by --hand-over-when-slow. When disabled, latencies are still measured and reported.
  void EnableTransfer(bool enabled) { transfer_enabled_ = enabled; }
  void OnSync(raft::Duration latency, raft::Time now) { syncs_.Add(latency, now); }
  // Called once a second. Returns true if it started a transfer.
  bool Sweep(raft::Time now);

  // The rest of the time for which a transfer has suspended this node's priority.
  raft::Duration SuspendedFor(raft::Time now) const { return policy_.RemainingCooldown(now); }
  // Whether this node, as the leader, would be slow enough for a transfer. As of the last Sweep().
  bool WouldLeadSlowly() const { return would_lead_slowly_; }

 private:
  LeaderTransferPolicy::Input PolicyInput(const std::vector<raft::NodeId>& other_voters,
                                          raft::Time now) const;
  bool MaybeTransferLeadership(const LeaderTransferPolicy::Input& input, raft::Time now);

  Replica& replica_;
  PeerTransport& transport_;
  const Logger& log_;
  bool transfer_enabled_ = false;
  bool would_lead_slowly_ = false;
  SyncLatencyTracker syncs_;
  LeaderTransferPolicy policy_;
};

}  // namespace quorate::server
