// Decides when a member may discard its corrupt database before it has another. That is necessary
// without space for both. The policy does no I/O: corruption_monitor.h supplies the inputs and
// carries out the decisions.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "raft/quorum.h"
#include "raft/types.h"
#include "src/server/peer/placement.h"
#include "src/server/peer/state_hash.h"

namespace quorate::server {

// A corrupt member counts towards no majority here, so only a minority can discard at a time.
class RepairPolicy {
 public:
  struct Member {
    Fitness fitness = Fitness::kUnknown;
    std::vector<StateHash> hashes{};  // received since the previous decision
  };
  struct Input {
    raft::NodeId self = raft::kNoNode;
    raft::VoterSet voters{};
    std::map<raft::NodeId, Member> reachable{};  // includes this node
    // The index of the first replica check that this node has not passed, perhaps a future one.
    raft::Index first_open_check = 0;
  };
  struct Decision {
    bool may_discard = false;
    bool start_check = false;  // only a replica check is missing before a member may discard
  };

  // Called once a second.
  Decision Decide(const Input& input, raft::Time now);

 private:
  bool MayDiscard(const Input& input, raft::Time now);
  bool IsCheckDue(bool needed, raft::Time now);

  std::optional<raft::Index> first_valid_check_;  // set while this node is corrupt
  std::optional<raft::Time> confirmed_since_;
  std::optional<raft::Time> last_check_;
  int checks_ = 0;  // since a repair began to wait for one
};

// The voters that may take over, with the fit ones first. While a member needs a snapshot, a
// voter that is slow or over its database limit is still a better leader than one that cannot
// supply it.
std::vector<raft::NodeId> SuccessorsOfCorruptLeader(const RepairPolicy::Input& input,
                                                    bool snapshot_needed);

}  // namespace quorate::server
