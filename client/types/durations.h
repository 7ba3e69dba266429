// Limits for the application's durations. Clocks count nanoseconds in 64 bits, so adding
// kWaitForever to a time would overflow.
#pragma once

#include <algorithm>
#include <chrono>

#include "quorate/options.h"

namespace quorate::internal {

// Returns a wait that can be added to the current time of any clock. A negative wait becomes 0.
constexpr std::chrono::milliseconds ClampWait(std::chrono::milliseconds wait) {
  return std::clamp<std::chrono::milliseconds>(wait, {}, std::chrono::years(100));
}

// A dial cannot succeed without any time, so 0 and less mean the default. No call outlasts a day.
inline std::chrono::milliseconds DialTimeoutOf(const Options& options) {
  if (options.dial_timeout.count() <= 0) return Options().dial_timeout;
  return std::min<std::chrono::milliseconds>(options.dial_timeout, std::chrono::days(1));
}

}  // namespace quorate::internal
