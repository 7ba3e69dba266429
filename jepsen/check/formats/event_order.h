// A history of events has two orders: that of its lines, and that of its times.
#pragma once

#include <cstdint>
#include <span>

#include "jepsen/check/history/history.h"

namespace quorate::check {

struct FaultEvent {
  Time position = 0;    // of the next event of an operation
  Time clock = kNever;  // in nanoseconds
};

enum class EventClock : std::uint8_t {
  kMonotonic,  // the times are part of the history
  kWall,       // a logger added them, and its clock may have been set back
};

// Orders the events by monotonic times if those contradict the lines by more than jitter, as in
// concatenated client logs. The order that is not used becomes `history.other_order`.
//
// On entry, `history.moments` has nanoseconds or kNever, and the times of the faults are indexes
// into `fault_events`. On return, both are as History describes them.
void OrderEvents(History& history, std::span<const FaultEvent> fault_events, EventClock clock);

}  // namespace quorate::check
