// Notices a thread that keeps the turn forever.
#pragma once

#include <cstdint>
#include <string>

#include "jepsen/simulator/world/world.h"

namespace quorate::whole {

class Watchdog {
 public:
  static constexpr int kIntervalMs = 100;

  // Call this once in each interval. Returns an error message, or an empty string.
  std::string Check(const World& world);

 private:
  std::uint64_t hash_ = 0;
  // The intervals since the hash last changed. Those in which a debugger had stopped the thread do
  // not count.
  int sleeping_ = 0;
  int computing_ = 0;
};

}  // namespace quorate::whole
