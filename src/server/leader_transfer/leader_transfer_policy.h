// Decides when a slow leader transfers leadership to a faster voter. It compares each node's
// estimated commit latency: the time that a write would take if that node were the leader.
//
// This file does no I/O and reads no clock. slow_leader_monitor.h supplies the measurements, on the
// event loop thread.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "raft/types.h"
#include "src/server/peer/peer_prober.h"
#include "src/server/peer/placement.h"

namespace quorate::server {

// Tracks the duration of this node's log fsyncs.
class SyncLatencyTracker {
 public:
  void Add(raft::Duration latency, raft::Time now);
  // The median of the recent samples. Empty if there are fewer than five from the last minute.
  std::optional<raft::Duration> Median(raft::Time now) const;
  // The time at which the last fsync ended.
  raft::Time last_sync() const { return last_sync_; }

 private:
  struct Sample {
    raft::Time at{0};
    raft::Duration latency{0};
  };
  std::deque<Sample> samples_;
  raft::Time last_sync_{0};
};

// Estimates the commit latency with this node as the leader. A write waits for the local fsync and,
// in parallel, for the round trip and fsync of the fastest voters that complete a majority.
// `others` lists the other voters. Empty if `own_sync` is, or if no majority is known to answer.
std::optional<raft::Duration> EstimatedCommitLatency(std::optional<raft::Duration> own_sync,
                                                     const std::vector<raft::NodeId>& others,
                                                     const PeerProber& prober);

// The round trip to the nearest majority, from the lowest times ever measured. It reflects where
// the node runs, and not the current state of its links. Zero if it is unknown.
raft::Duration DistanceToMajority(const std::vector<raft::NodeId>& others,
                                  const PeerProber& prober);

// A transfer requires that the leader has been at least 10 times and 20 ms slower than the best
// candidate for 10 s, and has led for 30 s. The candidates that are so much faster are ranked
// by successor_ranking.h.
//
// An operator who prefers a remote node has accepted its distance. A candidate with a lower
// priority therefore counts as no faster than that distance.
//
// Nodes that are slow in turn must not pass leadership around. After a transfer, a node therefore
// waits five minutes before the next one. The cooldown doubles while transfers repeat, up to an
// hour. The node's priority is suspended meanwhile, so that leadership does not return to it.
class LeaderTransferPolicy {
 public:
  struct Input {
    raft::Term leader_term = 0;  // 0 if this node is not the leader
    std::optional<raft::Duration> commit_latency;
    raft::Time last_sync{0};
    // The estimated commit latency of each voter that could take over immediately.
    std::map<raft::NodeId, raft::Duration> candidates;
    std::uint32_t priority = 0;                          // of this node
    raft::Duration distance{0};                          // DistanceToMajority()
    std::map<raft::NodeId, std::uint32_t> priorities{};  // of the candidates, 0 if absent
    std::map<raft::NodeId, Fitness> fitness{};           // of the candidates, kUnknown if absent
  };

  // The suitable candidates that are much faster than this node right now, with the best first.
  static std::vector<raft::NodeId> FasterCandidates(const Input& input);

  // Called once a second. Returns the nodes to try in this order, or none for no transfer.
  std::vector<raft::NodeId> ChooseTargets(const Input& input, raft::Time now);
  // Starts the cooldown.
  void OnTransferStarted(raft::Time now);

  // The minimum time from the last transfer to the next.
  raft::Duration cooldown() const { return cooldown_; }
  raft::Duration RemainingCooldown(raft::Time now) const;

 private:
  raft::Term leader_term_ = 0;
  raft::Time leader_since_{0};
  std::optional<raft::Time> slow_since_;
  std::optional<raft::Time> last_transfer_;
  raft::Duration cooldown_{0};
};

}  // namespace quorate::server
