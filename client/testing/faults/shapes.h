// The hard shapes that suit each call, and what each shape does to the messages of its call.
#pragma once

#include <chrono>
#include <vector>

#include "client/testing/faults/calls.h"

namespace quorate::testing::internal {

// The hard shapes wait for at most 3 s, which includes a margin for the relay's own work.
inline constexpr std::chrono::milliseconds kLongDelay{2800};
// Enough for another client to do its work, and less than the usual timeouts.
inline constexpr std::chrono::milliseconds kSlowCall{800};
inline constexpr std::chrono::milliseconds kWatchDelay{300};

// The shapes that depend on the state of the run, such as pauses, are not included.
std::vector<FaultKind> HardShapesFor(const WriteCall& write);
std::vector<FaultKind> HardShapesFor(const ReadCall& read);
std::vector<FaultKind> HardShapesForWatchEvent(Port port);

struct Mishap {
  // These two apply to the request, or to the message of a watch.
  std::chrono::microseconds delay{0};
  bool drops = false;
  std::chrono::microseconds reply_delay{0};
  bool loses_reply = false;
  bool cuts_reply = false;
  ImitatedError error = ImitatedError::kNone;
  // All calls fail for this time after the loss.
  std::chrono::microseconds outage{0};
  ImitatedError error_in_outage = ImitatedError::kNone;
};

// `call` must have a fault.
Mishap MishapOf(const CallRecord& call);

}  // namespace quorate::testing::internal
