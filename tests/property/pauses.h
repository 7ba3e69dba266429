// Widens race windows: a thread that opts in is interrupted before it locks a mutex.
#pragma once

#include <functional>

namespace quorate::property {

// While it lives, the constructing thread calls `pause` before each lock, except from within
// `pause` itself.
class PauseBeforeLocks {
 public:
  explicit PauseBeforeLocks(std::function<void()> pause);
  ~PauseBeforeLocks();
  PauseBeforeLocks(const PauseBeforeLocks&) = delete;
  PauseBeforeLocks& operator=(const PauseBeforeLocks&) = delete;

 private:
  const std::function<void()> pause_;
};

}  // namespace quorate::property
