// Holds back a client's later writes of a range while an operation changes it in several steps.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "client/call/loop_handle.h"
#include "quorate/read.h"

namespace quorate::internal {

// The operation and its current step share the hold. It begins with the first step, whose place
// among the client's writes all steps take, and ends with its destruction on any thread.
struct RangeHold {
  explicit RangeHold(Range held) : range(std::move(held)) {}
  RangeHold(const RangeHold&) = delete;
  RangeHold& operator=(const RangeHold&) = delete;
  ~RangeHold() {
    if (loop != nullptr && serial != 0) loop->EndHold(serial);
  }

  const Range range;
  // The loop sets these two when the first step starts.
  std::shared_ptr<LoopHandle> loop;
  std::uint64_t serial = 0;
};

}  // namespace quorate::internal
