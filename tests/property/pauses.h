// Widens race windows: a thread that opts in sometimes sleeps before it locks a mutex.
#pragma once

#include <cstdint>

namespace quorate::property {

// Affects the constructing thread until it is destroyed.
class RandomPauses {
 public:
  explicit RandomPauses(std::uint64_t seed);
  ~RandomPauses();
  RandomPauses(const RandomPauses&) = delete;
  RandomPauses& operator=(const RandomPauses&) = delete;
};

}  // namespace quorate::property
