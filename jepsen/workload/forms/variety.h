// Seeded choices that must make no difference to what the checkers see.
#pragma once

#include <cstdint>
#include <initializer_list>

#include "jepsen/workload/chance.h"

namespace quorate::workload {

// If it is disabled, every choice is the ordinary one: false, zero, or the first of a list.
class Variety {
 public:
  // The inverted seed keeps these choices independent of a Chance with the same seed.
  Variety(bool enabled, std::uint64_t seed) : enabled_(enabled), chance_(~seed) {}

  bool Of(double probability) { return enabled_ && chance_.Of(probability); }
  std::uint64_t Below(std::uint64_t end) { return enabled_ ? chance_.Below(end) : 0; }
  template <typename T>
  T Among(std::initializer_list<T> values) {
    return values.begin()[Below(values.size())];
  }

 private:
  bool enabled_;
  Chance chance_;
};

}  // namespace quorate::workload
