// The injected bug `expired-view`, a race between a command and a flush.
#pragma once

namespace quorate::storage {

// Call this before the server starts.
void InjectExpiredView();

}  // namespace quorate::storage
