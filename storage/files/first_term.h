// The Raft term in which a restored or recovered member starts.
//
// The cluster keeps its ID, and clients such as Patroni reject a node that reports a lower term
// than they have seen under that ID. The term therefore follows the clock, which gains terms faster
// than a cluster holds elections. The first leader needs every member's vote, so its term is above
// those of all members, even if it runs a release that starts in the backup's term.
#pragma once

#include <chrono>

#include "raft/types.h"
#include "storage/files/first_index.h"

namespace quorate::storage {

// One term per millisecond gives 12 digits until 2051, which every JSON parser preserves. If the
// data is ahead of the clock, its cluster's later elections are too, so they get a margin.
inline raft::Term FirstTermAfter(raft::Term last_term, std::chrono::system_clock::time_point time) {
  constexpr raft::Term kMargin = 10'000;
  const raft::Term by_clock = IndexClockAt(time, 1, std::chrono::milliseconds(1));
  return by_clock > last_term ? by_clock : last_term + kMargin;
}

}  // namespace quorate::storage
