// Acts on stalled replication: reports it, fails the readiness checks of the leader and its
// followers, and makes the leader give way. leader_transfer/replication_policy.h decides.
#pragma once

#include <string>

#include "client/common/mutex.h"
#include "raft/types.h"
#include "src/server/leader_transfer/replication_policy.h"

namespace quorate::server {

class Logger;
class PeerTransport;
class PreferredLeaderMonitor;
class Replica;
struct Metrics;

// Its dependencies must outlive it.
class ReplicationMonitor {
 public:
  struct Deps {
    Replica& replica;
    PeerTransport& transport;
    PreferredLeaderMonitor& preferred_leader;
    Metrics& metrics;
    const Logger& log;
  };
  explicit ReplicationMonitor(const Deps& deps) : deps_(deps) {}

  // Call it on the event loop, after each PeerTransport::CheckLinks().
  void Tick(raft::Time now);
  // Why writes do not commit, or an empty string. Thread-safe.
  std::string failure() const;

 private:
  ReplicationPolicy::Input PolicyInput(raft::Time now) const;
  std::string LeadersFailure() const;
  void SetFailure(const std::string& failure);

  const Deps deps_;
  ReplicationPolicy policy_;
  mutable Mutex mutex_;
  std::string failure_ QUORATE_GUARDED_BY(mutex_);
};

}  // namespace quorate::server
