// Compares this member's state hashes with those of its peers, and reports differences as a metric
// and a log line. On the leader it also starts the periodic check.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "raft/types.h"
#include "src/server/peer/state_hash.h"

namespace quorate::server {

class Logger;
class Replica;
struct Metrics;

// Event loop thread only. The constructor's arguments must outlive it.
class ReplicaVerifier {
 public:
  using PeerHashes = std::map<raft::NodeId, std::vector<StateHash>>;

  // `interval` is the time from the end of one check to the start of the next. Zero disables the
  // periodic check.
  ReplicaVerifier(Replica& replica, Metrics& metrics, const Logger& log, raft::Duration interval,
                  raft::Time now);

  // Called once a second.
  void Sweep(raft::Time now);
  // This member's latest hashes, oldest first, for its pings.
  const std::vector<StateHash>& hashes() const { return hashes_; }
  void OnPeerHash(raft::NodeId peer, const StateHash& theirs);
  // Returns the hashes that each peer has sent since the previous call.
  PeerHashes TakePeerHashes() { return std::exchange(peer_hashes_, {}); }
  // Makes a check due, even if the periodic check is disabled. The request lasts until any leader
  // has started one.
  void RequestCheck() { requested_ = true; }
  // The index of the latest check unless this member has passed it, or else the next log index.
  raft::Index FirstOpenCheck() const;

 private:
  // Returns true if a check of the whole state is running or has just ended.
  bool CollectResults();
  void ScheduleNextCheck(raft::Time now);
  void ForgetFormerMembers();

  Replica& replica_;
  Metrics& metrics_;
  const Logger& log_;
  const raft::Duration interval_;
  raft::Time next_check_;
  std::vector<StateHash> hashes_;
  PeerHashes peer_hashes_;
  bool requested_ = false;
  raft::Index reported_failure_ = 0;
  std::map<raft::NodeId, raft::Index> compared_;  // the latest check compared with each peer
};

// Returns the JSON document "verify/INDEX", which holds this member's result of the Verify command
// at that index.
std::string DescribeVerification(const Replica& replica, raft::Index index);

}  // namespace quorate::server
