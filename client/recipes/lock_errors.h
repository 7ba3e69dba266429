// The errors of an attempt to acquire a lock.
#pragma once

#include "quorate/lock.h"
#include "quorate/result.h"

namespace quorate::internal {

// The wait has ended while `holder` had the lock, or while earlier waiters had the right to it.
Error LockTakenError(const LockHolder& holder);
Error SharedSessionEndedError();

// Neither more waiting nor a new session would help.
bool IsPermanentLockError(const Error& error);

// The error may concern only the queue, so a plain compare-and-set may still acquire the lock. A
// value may be too large for a transaction, or a permission may not cover a shortened name.
bool PreventsQueueing(const Error& error);

}  // namespace quorate::internal
