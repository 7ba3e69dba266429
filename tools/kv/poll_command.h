// Waits for a change in the processes of a command.
#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <thread>

namespace quorate::tools {

// The interval between checks doubles between these, as most commands are short.
inline constexpr std::chrono::microseconds kFirstCommandPoll{100};
inline constexpr std::chrono::milliseconds kMaxCommandPoll{5};

inline void PollCommand(const std::function<bool()>& done,
                        std::chrono::microseconds max_interval = kMaxCommandPoll) {
  for (auto interval = kFirstCommandPoll; !done();
       interval = std::min(2 * interval, max_interval)) {
    std::this_thread::sleep_for(interval);
  }
}

}  // namespace quorate::tools
