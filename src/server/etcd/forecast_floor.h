// Predicts the history's floor at the time when the clients of a stopping node reconnect.
#pragma once

#include <optional>

#include "raft/types.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

// May wait for the disk. Returns nothing if a read fails.
std::optional<raft::Index> ForecastFloor(const storage::StateMachine& state);

}  // namespace quorate::server
