// Chooses the log index at which a restored or recovered cluster starts. Revisions are short unless
// a member has --short-revisions=false. The members send that setting in the peer handshake, and
// the first leader needs the vote of each, so the rule is the same whichever member leads.
#pragma once

#include <map>

#include "raft/types.h"
#include "src/server/util/logger.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

// Not thread-safe.
class FirstIndexChooser {
 public:
  // `log` must outlive it.
  FirstIndexChooser(const storage::StateMachine& state, Logger& log)
      : last_index_(state.applied().index), history_(state.history()), log_(log) {}

  void SetPreference(raft::NodeId member, bool short_revisions) {
    preferences_[member] = short_revisions;
  }
  // Returns the index for a cluster that starts now, and logs what it means for clients.
  raft::Index Choose() const;

 private:
  const raft::Index last_index_;
  const storage::HistoryStatus history_;
  Logger& log_;
  std::map<raft::NodeId, bool> preferences_;
};

}  // namespace quorate::server
