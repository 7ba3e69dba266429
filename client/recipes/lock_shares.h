// The shares (client/call/session_share.h) through which a lock writes in the caller's session.
#pragma once

#include <string>

#include "client/call/session_share.h"
#include "client/common/validation.h"
#include "client/recipes/lock_queue.h"
#include "client/types/errors.h"
#include "quorate/session.h"

namespace quorate::internal {

// Whether the caller has chosen a session, even if it is that of a released lock.
inline bool IsChosen(const Session& session) {
  return session || session.lost();
}
// Rejects an ordered session, and the session of a lock.
Validation<ErrorPtr> ValidateShareable(const Session& session);

// For the transactions that may acquire the lock. It deletes the lock's key only while that has the
// share's fencing token, so it never releases a later acquisition.
Session ShareForHolder(const Session& session, std::string lock, Callback<void()> on_lost);
// For the transactions that write the waiter's keys.
Session ShareForWaiter(const Session& session, const LockQueue& queue);

}  // namespace quorate::internal
