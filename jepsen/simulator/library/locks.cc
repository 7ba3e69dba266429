// Locks and semaphores keep their real state, but threads wait for them in the scheduler. Condition
// variables and futexes are replaced entirely.
#include <linux/futex.h>
#include <pthread.h>
#include <semaphore.h>

#include "jepsen/simulator/library/shared_calls.h"
#include "jepsen/simulator/library/turn.h"
#include "jepsen/simulator/library/wrap.h"

namespace quorate::whole {
namespace {

// Private flags of glibc.
constexpr unsigned kMonotonicConditionFlag = 2;
constexpr int kOnceInProgressFlag = 1;

int lock_waiters = 0;  // Most unlocks need not look for a thread to wake.

template <typename Lock, typename TryLock>
int Acquire(Lock* lock, TryLock try_lock) {
  for (;;) {
    if (const int result = try_lock(lock); result != EBUSY) return result;
    ++lock_waiters;
    Wait(lock);
    --lock_waiters;
  }
}

int WakeWaiters(const void* key) {
  return Self() != nullptr ? TheWorld().scheduler.WakeAll(*Self()->process, key) : 0;
}

}  // namespace

extern "C" {

// Python locks a mutex around every system call, and the harness is not under test.
int LockMutex(pthread_mutex_t* mutex) {
  if (Self() != nullptr && Self()->process->role != Process::Role::kHarness) Step(50ns);
  return Acquire(mutex, ::pthread_mutex_trylock);
}

int UnlockMutex(pthread_mutex_t* mutex) {
  if (lock_waiters > 0) WakeWaiters(mutex);
  return QUORATE_REAL(pthread_mutex_unlock)(mutex);
}

// These cause no stalls, because OpenSSL takes thousands of them in a handshake.
int LockShared(pthread_rwlock_t* lock) {
  return Acquire(lock, ::pthread_rwlock_tryrdlock);
}

int LockExclusive(pthread_rwlock_t* lock) {
  return Acquire(lock, ::pthread_rwlock_trywrlock);
}

int UnlockShared(pthread_rwlock_t* lock) {
  if (lock_waiters > 0) WakeWaiters(lock);
  return QUORATE_REAL(pthread_rwlock_unlock)(lock);
}

int AwaitConditionOnClock(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                          const timespec* time) {
  Spend(1us);
  const Time deadline = DeadlineOf(clock, time);
  UnlockMutex(mutex);
  Wait(condition, deadline);
  const bool timed_out = Now() >= deadline;
  Acquire(mutex, ::pthread_mutex_trylock);
  return timed_out ? ETIMEDOUT : 0;
}

int AwaitConditionUntil(pthread_cond_t* condition, pthread_mutex_t* mutex, const timespec* time) {
  const bool monotonic = (condition->__data.__wrefs & kMonotonicConditionFlag) != 0;
  return AwaitConditionOnClock(condition, mutex, monotonic ? CLOCK_MONOTONIC : CLOCK_REALTIME,
                               time);
}

int AwaitCondition(pthread_cond_t* condition, pthread_mutex_t* mutex) {
  return AwaitConditionUntil(condition, mutex, nullptr);
}

int SignalCondition(const pthread_cond_t* condition) {
  if (Self() != nullptr) TheWorld().scheduler.WakeOne(*Self()->process, condition);
  return 0;
}

int BroadcastCondition(const pthread_cond_t* condition) {
  WakeWaiters(condition);
  return 0;
}

int CallOnce(pthread_once_t* once, void (*function)()) {
  while ((*once & kOnceInProgressFlag) != 0) SleepFor(10us);
  return QUORATE_REAL(pthread_once)(once, function);
}

long AwaitSemaphoreOnClock(sem_t* semaphore, clockid_t clock, const timespec* time) {
  const Time deadline = DeadlineOf(clock, time);
  while (::sem_trywait(semaphore) != 0) {
    if (Now() >= deadline) return SetErrno(-ETIMEDOUT);
    if (!Wait(semaphore, deadline)) return SetErrno(-EINTR);
  }
  return 0;
}

long AwaitSemaphoreUntil(sem_t* semaphore, const timespec* time) {
  return AwaitSemaphoreOnClock(semaphore, CLOCK_REALTIME, time);
}

long AwaitSemaphore(sem_t* semaphore) {
  return AwaitSemaphoreUntil(semaphore, nullptr);
}

int PostSemaphore(sem_t* semaphore) {
  WakeWaiters(semaphore);
  return QUORATE_REAL(sem_post)(semaphore);
}

// libstdc++ uses futexes for futures, atomic waits and the guards of static variables.
long Futex(const int* word, int operation, int expected, const timespec* timeout) {
  const int command = operation & FUTEX_CMD_MASK;
  if (command == FUTEX_WAKE || command == FUTEX_WAKE_BITSET) return WakeWaiters(word);
  if (command != FUTEX_WAIT && command != FUTEX_WAIT_BITSET)
    Abandon("this futex operation is not simulated");
  Spend(1us);
  if (*word != expected) return SetErrno(-EAGAIN);
  const clockid_t clock =
      (operation & FUTEX_CLOCK_REALTIME) != 0 ? CLOCK_REALTIME : CLOCK_MONOTONIC;
  const bool relative = command == FUTEX_WAIT && timeout != nullptr;
  const Time deadline = relative ? Now() + ToTime(*timeout) : DeadlineOf(clock, timeout);
  Wait(word, deadline);
  return Now() >= deadline ? SetErrno(-ETIMEDOUT) : 0;
}

}  // extern "C"

QUORATE_REPLACE(pthread_mutex_lock, LockMutex);
QUORATE_REPLACE(pthread_mutex_unlock, UnlockMutex);
QUORATE_REPLACE(pthread_rwlock_rdlock, LockShared);
QUORATE_REPLACE(pthread_rwlock_wrlock, LockExclusive);
QUORATE_REPLACE(pthread_rwlock_unlock, UnlockShared);
QUORATE_REPLACE(pthread_cond_clockwait, AwaitConditionOnClock);
QUORATE_REPLACE(pthread_cond_timedwait, AwaitConditionUntil);
QUORATE_REPLACE(pthread_cond_wait, AwaitCondition);
QUORATE_REPLACE(pthread_cond_signal, SignalCondition);
QUORATE_REPLACE(pthread_cond_broadcast, BroadcastCondition);
QUORATE_REPLACE(pthread_once, CallOnce);
QUORATE_REPLACE(sem_clockwait, AwaitSemaphoreOnClock);
QUORATE_REPLACE(sem_timedwait, AwaitSemaphoreUntil);
QUORATE_REPLACE(sem_wait, AwaitSemaphore);
QUORATE_REPLACE(sem_post, PostSemaphore);

}  // namespace quorate::whole
