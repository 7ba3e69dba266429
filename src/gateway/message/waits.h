// The time for which a gateway has held back one request.
#pragma once

#include <chrono>

namespace quorate {

// Whoever makes the request wait adds the duration when the wait ends, even if it has timed out.
struct Waits {
  using Clock = std::chrono::steady_clock;

  Clock::duration queue{};   // for a turn in a lane
  Clock::duration memory{};  // for room in the node's memory
};

}  // namespace quorate
