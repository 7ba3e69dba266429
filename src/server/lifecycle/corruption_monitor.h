// The part of a repair (src/node/repair) that depends on other members. It reports corruption,
// finds out which copies are intact, and transfers leadership to one of them.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "raft/types.h"
#include "src/server/lifecycle/repair_policy.h"

namespace quorate::server {

class Logger;
class PeerTransport;
class Replica;
class ReplicaVerifier;
struct Metrics;

// Event loop thread only. Its dependencies must outlive it.
class CorruptionMonitor {
 public:
  struct Deps {
    Replica& replica;
    PeerTransport& transport;
    ReplicaVerifier& verifier;
    Metrics& metrics;
    const Logger& log;
  };
  explicit CorruptionMonitor(const Deps& deps);

  // Called once a second. It may restart the process.
  void Sweep(raft::Time now);
  // False while a corrupt peer must not rely on this node's state hashes.
  bool MayPublishHashes() const { return !must_verify_tables_; }

 private:
  void Report();
  RepairPolicy::Input TakePolicyInput();
  void NoteCorruptPeers();
  void VerifyTables(raft::Time now);
  void GiveUpLeadership(const RepairPolicy::Input& input, raft::Time now);

  const Deps deps_;
  RepairPolicy policy_;
  std::set<raft::NodeId> corrupt_peers_;
  const bool rebuilt_at_start_;  // from the log, after the database was set aside
  std::uint64_t reported_repairs_ = 0;
  bool must_verify_tables_ = false;
  raft::Time next_verification_{0};
  raft::Time next_transfer_{0};
};

}  // namespace quorate::server
