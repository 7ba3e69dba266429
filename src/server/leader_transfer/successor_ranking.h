// Decides which voters may succeed a leader, and in which order. Every policy that moves leadership
// uses this ranking, and adds only what it has measured itself. It does no I/O and reads no clock.
#pragma once

#include <cstdint>
#include <vector>

#include "raft/types.h"
#include "src/server/peer/placement.h"

namespace quorate::server {

// Why a leader looks for a successor. Each value accepts all voters that the earlier ones accept.
enum class Urgency : std::uint8_t {
  kWorking,         // it has a lower priority, or corruption that holds nobody up
  kSlow,            // it commits much more slowly than another voter would
  kSnapshotNeeded,  // it is corrupt, and a member waits for a snapshot
  kStalled,         // one of its threads has stalled
  kLeaving,         // it shuts down, cannot replicate, or was asked to step down
};

struct SuccessorCandidate {
  raft::NodeId id = raft::kNoNode;
  Fitness fitness = Fitness::kUnknown;
  bool promising = true;  // false if the leader's own observations cast doubt on it
  std::uint32_t priority = 0;
  std::int64_t merit = 0;  // the policy's own measure, such as the length of the log
};

bool MaySucceed(Fitness fitness, Urgency urgency);
// Whether the report alone shows that the node serves all requests, though perhaps slowly.
bool ServesClients(Fitness fitness);

// Returns the candidates that may succeed, with the best first. Those that would reject writes come
// last. The order then follows `promising`, fitness, the higher priority and merit, and the lower
// ID.
std::vector<raft::NodeId> RankSuccessors(std::vector<SuccessorCandidate> candidates,
                                         Urgency urgency);

}  // namespace quorate::server
