// Chooses the log index at which this node would start a restored or recovered cluster. The choice
// takes effect only if the node becomes the cluster's first leader.
#pragma once

#include "raft/types.h"
#include "src/server/config/options.h"
#include "src/server/util/logger.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

raft::Index ChooseFirstIndex(const ServerOptions& options, const storage::StateMachine& state);

// Tells the operator what the choice means for clients. Call it only for a cluster that has not
// started yet.
void LogFirstIndex(raft::Index first_index, const ServerOptions& options,
                   const storage::StateMachine& state, Logger& log);

}  // namespace quorate::server
