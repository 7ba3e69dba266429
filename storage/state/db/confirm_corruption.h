// Tells lasting corruption from an error that does not recur.
#pragma once

#include "storage/state/db/engine.h"

namespace quorate::storage {

// Implements StateMachine::ConfirmCorruption(). A finding that arrives during the call is kept for
// the next one. Any thread.
bool ConfirmCorruptionIn(const Engine& engine);

}  // namespace quorate::storage
