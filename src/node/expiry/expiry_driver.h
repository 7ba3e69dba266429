// This folder expires sessions, leases, keys with a TTL and old history. The leader finds what is
// due and proposes commands that remove it, so every replica expires it at the same log index.
//
// Read in this order:
//   session_keeper.h   the cluster clock, and the rules for when to propose
//   expiry_plan.h      what to propose
//   damage_guard.h     what must wait, because the database is corrupt
//   expiry_driver.h    connects those rules to the state machine and the write path
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "raft/raft.h"
#include "src/node/apply/applier.h"
#include "src/node/expiry/session_keeper.h"
#include "src/node/host/host.h"
#include "src/node/host/reporter.h"
#include "src/node/write/write_path.h"

namespace quorate::server {

class DamageGuard;

// Every node estimates the cluster clock, but only the leader stamps commands and proposes
// expiry. Event loop only.
class ExpiryDriver {
 public:
  struct Deps {
    Host& host;
    const raft::Raft& core;
    Applier& applier;
    WritePath& writes;
    Reporter& reporter;
  };

  explicit ExpiryDriver(const Deps& deps);

  // Asks the state machine what is due, and then proposes its expiry. Call at or after
  // NextDeadline().
  void Tick(raft::Time now);
  raft::Time NextDeadline() const { return keeper_.NextLook(); }

  // Call after each applied batch, before the next one starts. `last` is its last result.
  void OnApplied(const storage::Applied& last, raft::Time now);
  // Receives the outcome of each command that the driver has proposed.
  void OnCommandDone(WriteStatus status);

  // The current cluster clock, encoded to be appended to a command. Empty unless this node is the
  // leader and has applied an entry of its term.
  std::string EncodedStamp() const;
  // An estimate of the cluster clock in microseconds. On a node that has just started, it may lag
  // by SessionKeeper::kStampEvery.
  std::uint64_t ClusterClock() const;

 private:
  void ProposeExpiry(ExpiryPlan plan);
  storage::SessionStats sessions() const { return deps_.applier.state().sessions(); }
  bool frozen() const { return deps_.core.configuration().frozen; }

  const Deps deps_;
  SessionKeeper keeper_;
  const std::shared_ptr<DamageGuard> guard_;  // used only by the applying thread
  bool reported_deferral_ = false;
};

}  // namespace quorate::server
