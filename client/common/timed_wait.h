// Timed waits on a condition variable that always use the monotonic clock.
//
// Some builds of libstdc++, such as conda-forge's, time wait_for() and wait_until() by the wall
// clock, so a wait lasts longer when that clock is set back. A macro could change those functions,
// but they are inline, and the linker may choose the copy that the user's program has compiled.
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>

#include "client/common/portability.h"

namespace quorate {

using portability::WaitUntil;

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
