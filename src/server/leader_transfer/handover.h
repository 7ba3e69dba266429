// Starts transfers to ranked successors, and finds the successors of a leader that is leaving.
// Event loop thread only.
#pragma once

#include <set>
#include <vector>

#include "raft/types.h"

namespace quorate::server {

class PeerTransport;
class Replica;

// Starts a transfer to the first of `successors` that the Raft core accepts, and returns it.
// Returns kNoNode if the core rejects all of them.
raft::NodeId TransferToFirst(Replica& replica, const std::vector<raft::NodeId>& successors);

// Finds a successor for a leader that shuts down or was asked to step down.
class Handover {
 public:
  // The arguments must outlive this object.
  Handover(Replica& replica, const PeerTransport& transport)
      : replica_(replica), transport_(transport) {}

  // The connected voters that have a database, with the best first. Empty unless this node leads.
  std::vector<raft::NodeId> Successors(raft::Time now) const;
  // Starts a transfer, or turns to the next voter if one has failed. Call it repeatedly. Returns
  // true while this node leads and has a successor, or takes part in the election that follows,
  // but not after `deadline`.
  bool Advance(raft::Time now, raft::Time deadline);

 private:
  // Whether the peer answers heartbeats and is not shutting down too.
  bool IsPresent(raft::NodeId id, raft::Time now) const;

  Replica& replica_;
  const PeerTransport& transport_;
  std::set<raft::NodeId> asked_;
};

}  // namespace quorate::server
