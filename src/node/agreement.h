// Assertions that a node's copies of one fact agree. A wrong copy can stay harmless for longer than
// a test lasts. They are too costly for production, so callers check `count_situation` first.
#pragma once

#include "raft/raft.h"
#include "storage/log/log.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

// For a core that has just been constructed.
void AssertAgreesWithLog(const raft::Raft& core, const storage::LogRecovery& log);
// The core must know of all applied entries, and no other thread may be applying any.
void AssertAgreesWithDatabase(const raft::Raft& core, const storage::StateMachine& state);

}  // namespace quorate::server
