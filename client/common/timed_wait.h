// Timed waits on a condition variable that always use the monotonic clock.
//
// Some builds of libstdc++, such as conda-forge's, time wait_for() and wait_until() by the wall
// clock, so a wait lasts longer when that clock is set back. A macro could change those functions,
// but they are inline, and the linker may choose the copy that the user's program has compiled.
#pragma once

#include <pthread.h>

#include <chrono>
#include <condition_variable>
#include <ctime>
#include <mutex>

namespace quorate {

// `mutex` must be locked. Returns false at the deadline, and true after a notification or a
// spurious wake-up.
inline bool WaitUntil(std::condition_variable& changed, std::mutex& mutex,
                      std::chrono::steady_clock::time_point deadline) {
  const std::chrono::nanoseconds time = deadline.time_since_epoch();
  const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
  timespec until{};
  until.tv_sec = seconds.count();
  until.tv_nsec = (time - seconds).count();
  return ::pthread_cond_clockwait(changed.native_handle(), mutex.native_handle(), CLOCK_MONOTONIC,
                                  &until) == 0;
}

// Waits until `done` returns true, or for `time`. Returns the last result of `done`.
template <typename Predicate>
bool WaitFor(std::condition_variable& changed, std::unique_lock<std::mutex>& lock,
             std::chrono::nanoseconds time, const Predicate& done) {
  const auto deadline = std::chrono::steady_clock::now() + time;
  while (!done()) {
    if (!WaitUntil(changed, *lock.mutex(), deadline)) return done();
  }
  return true;
}

}  // namespace quorate
