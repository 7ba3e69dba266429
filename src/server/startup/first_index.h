// Chooses the log index at which a restored or recovered cluster starts. The members exchange their
// preferences in the peer handshake, and the first leader needs the vote of each. The rule is
// therefore the same whichever member leads.
#pragma once

#include <map>
#include <optional>

#include "base/file_system.h"
#include "raft/types.h"
#include "src/server/config/options.h"
#include "src/server/util/logger.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

// Returns this node's preference, or nothing if it has none. Call it before a forced recovery,
// which forgets the other members.
std::optional<bool> PrefersShortRevisions(const ServerOptions& options, storage::FileSystem& files);

// Not thread-safe.
class FirstIndexChooser {
 public:
  // `log` must outlive it.
  FirstIndexChooser(const storage::StateMachine& state, Logger& log)
      : last_index_(state.applied().index), history_(state.history()), log_(log) {}

  void SetPreference(raft::NodeId member, std::optional<bool> short_revisions) {
    preferences_[member] = short_revisions;
  }
  // Returns the index for a cluster that starts now, and logs what it means for clients.
  raft::Index Choose() const;

 private:
  bool UsesShortRule() const;

  const raft::Index last_index_;
  const storage::HistoryStatus history_;
  Logger& log_;
  std::map<raft::NodeId, std::optional<bool>> preferences_;
};

}  // namespace quorate::server
