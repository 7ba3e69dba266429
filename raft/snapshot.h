// What a snapshot stands for.
#pragma once

#include "raft/configuration.h"
#include "raft/types.h"

namespace quorate::raft {

// The state after applying exactly the entries up to `position`, and the configuration in force
// there.
struct SnapshotMark {
  Position position;
  Configuration configuration;
  friend bool operator==(const SnapshotMark&, const SnapshotMark&) = default;
};

// A corrupt state machine that its node keeps until a snapshot replaces it.
struct StateDamage {
  // An entry has failed. The node then always asks for a snapshot, which also tells the leader that
  // it is no successor.
  bool apply_stopped = false;
  bool wants_snapshot = false;
  // The node brings an older snapshot up to date from its own log, which is readable after here.
  Index replays_from = 0;
};

}  // namespace quorate::raft
