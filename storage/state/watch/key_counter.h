// Counts all keys, in steps of bounded work. A plain put does not look up its key, so the state
// machine cannot keep this number itself.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "raft/types.h"
#include "storage/state/watch/range_counter.h"

namespace quorate::storage {

class StateMachine;

struct KeyCount {
  std::uint64_t keys = 0;
  bool exact = true;    // false if its parts were counted at different log indexes
  raft::Time as_of{0};  // of the oldest part
};

// For one thread, which may wait for the disk, and one state machine. It holds no view between
// steps, and reads again only the segments that have changed.
class KeyCounter {
 public:
  // A step consists of at most `parts_per_step` calls of RangeCounter::Count().
  explicit KeyCounter(const RangeCounter::Limits& limits = {.segment_keys = 1024},
                      std::size_t parts_per_step = 16)
      : ranges_(limits), parts_per_step_(parts_per_step) {}

  // Continues the count, and returns it once it is complete. `state` was current at `as_of`. After
  // a read error, the next step tries again.
  std::optional<KeyCount> Step(const StateMachine& state, raft::Time as_of);

 private:
  RangeCounter ranges_;
  std::size_t parts_per_step_;
  KeyCount count_;
  std::optional<raft::Index> first_index_;  // at which `count_` began
  std::optional<std::string> resume_;       // set while `count_` is incomplete
};

}  // namespace quorate::storage
