// Decides when a leader transfers leadership to a voter with a higher --leader-priority.
//
// This file does no I/O and reads no clock. preferred_leader_monitor.h supplies the observations.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "raft/types.h"
#include "src/server/peer/placement.h"

namespace quorate::server {

// The target is the voter with the highest priority that has been fit and has kept up for 10 s.
// Every such transfer raises the leader's priority, so this rule alone cannot form a cycle.
//
// A node that fails within five minutes of becoming the leader, or that does not take over when
// asked, must wait twice as long after each repetition, up to 320 s. Followers count these failures
// too, because any of them may be the next leader.
class PreferredLeaderPolicy {
 public:
  struct Peer {
    Placement placement{};  // its last report
    bool voter = false;
    // Only a leader knows these two.
    bool keeps_up = false;
    bool fetches_snapshot = false;
  };
  struct Input {
    raft::NodeId self = raft::kNoNode;
    raft::NodeId leader = raft::kNoNode;
    raft::Term term = 0;
    std::uint32_t priority = 0;        // of this node
    std::set<raft::NodeId> reaches{};  // see Placement
    raft::Index configuration = 0;     // the index of the current membership
    bool changing_members = false;
    std::map<raft::NodeId, Peer> peers{};
  };

  // Called once a second, in every role. Returns the nodes to try in this order, if any.
  std::vector<raft::NodeId> ChooseTargets(const Input& input, raft::Time now);
  void OnTransferStarted(raft::NodeId target);

  // Why this leader keeps leadership although `peer` has a higher priority. Otherwise empty.
  std::string WhyNotLeader(raft::NodeId peer) const;

 private:
  struct Record {
    std::uint64_t boot_id = 0;
    std::optional<raft::Time> ready_since;
    int failures = 0;
    bool asked = false;  // to take over, which counts as a failure until it is seen to lead
    raft::Term led_term = 0;
    std::optional<raft::Time> probation_since;
    std::string why_not_leader;
  };

  static void CountFailures(const Input& input, raft::NodeId id, Record& record, raft::Time now);
  // Updates the record. Returns true if the peer could take over now or after the minimum wait.
  static bool Judge(const Input& input, raft::NodeId id, Record& record, raft::Time now);

  std::map<raft::NodeId, Record> records_;
  raft::Term term_ = 0;
  raft::Index configuration_ = 0;
};

}  // namespace quorate::server
