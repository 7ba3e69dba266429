// The time that each read level may take in a healthy cluster that spans regions.
//
// L is a node's round trip to the leader, and M its round trip to the nearest majority of voters.
// ../README.md has the table of limits.
#pragma once

#include <vector>

#include "raft/types.h"
#include "tests/sim/runtime/regions.h"

namespace quorate::sim {

// Every limit includes kLocalTime for jitter, fsyncs and the spacing of messages.
struct LatencyLimits {
  static constexpr SimTime kLocalTime = Millis(5);

  Regions regions;
  SimTime heartbeat{0};
  std::vector<raft::NodeId> voters;
  raft::NodeId leader = raft::kNoNode;
  bool polls = false;   // nodes may poll the voters
  bool leases = false;  // the leader serves reads under its lease
  bool writes = false;  // clients are writing

  SimTime StrongRead(raft::NodeId node) const;
  // For a read whose token names an entry that the leader has just committed.
  SimTime SessionRead(raft::NodeId node) const;
  // The age that the node can prove for its state at any time.
  SimTime ProvenAge(raft::NodeId node) const;

 private:
  SimTime ToLeader(raft::NodeId node) const { return regions.RoundTrip(node, leader); }
  SimTime ToMajority(raft::NodeId node) const;
  SimTime Confirmation(raft::NodeId node) const;
};

}  // namespace quorate::sim
