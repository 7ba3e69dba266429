// Sets the level and the deadline of each step of a read. A read without an SLA has one step.
#pragma once

#include <chrono>

#include "client/call/call.h"

namespace quorate::internal {

// Longer timeouts are reduced to this, because they could overflow a TimePoint.
inline constexpr std::chrono::milliseconds kMaxTimeout = std::chrono::hours(24);

void StartFirstReadStep(Call& call, TimePoint now);
// Records why the current step was missed. ReadProgress::can_fall_back() must be true.
void StartNextReadStep(Call& call, Error miss, TimePoint now);

}  // namespace quorate::internal
