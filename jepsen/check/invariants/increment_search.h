// Distributes the increments of unknown outcome over the gaps in one counter's history. Unlike the
// first pass in values_sum.cc, this search revises the choices that it made for earlier gaps.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "jepsen/check/history/history.h"

namespace quorate::check {

struct UnknownIncrement {
  std::int64_t amount = 0;
  Time invoked = 0;
};

// A change of the counter that the acknowledged increments do not explain.
struct IncrementGap {
  std::int64_t missing = 0;
  // For each unused log index in the gap, the time when a client first saw it. The last is first.
  std::vector<Time> deadlines;
};

// True if each gap can get at least one increment, so that its sum is right and no increment is
// used twice. False if that is impossible, or if the search gives up. The gaps are in log order.
bool CanFillGaps(std::span<const UnknownIncrement> increments, std::span<const IncrementGap> gaps);

}  // namespace quorate::check
