#include "src/server/util/log_clock.h"

#include <algorithm>

#include "src/server/util/clock.h"

namespace quorate::server {
namespace {

// A thread that loses its CPU between two readings would see a step, so it reads again.
constexpr raft::Duration kMaxClockReadingTime = std::chrono::milliseconds(1);
constexpr int kClockReadingAttempts = 3;
// Well above the error of a reading. Smaller steps add up until they reach it.
constexpr std::chrono::milliseconds kMinClockStep{5};

}  // namespace

std::uint64_t RunId() {
  static const auto kId =
      static_cast<std::uint64_t>(std::max<std::int64_t>(WallClock().count(), 1));
  return kId;
}

raft::Duration Uptime() {
  static const raft::Time kStart = BootTime();
  return BootTime() - kStart;
}

ClockReading ReadClocks() {
  for (int attempt = 1;; ++attempt) {
    const raft::Duration before = Uptime();
    const ClockReading reading{.wall = WallClock(), .uptime = Uptime()};
    if (reading.uptime - before <= kMaxClockReadingTime || attempt == kClockReadingAttempts) {
      return reading;
    }
  }
}

std::chrono::milliseconds ClockStepDetector::StepAt(const ClockReading& now) {
  const std::chrono::microseconds start = now.wall - now.uptime;
  if (!wall_at_start_) wall_at_start_ = start;
  const auto step = std::chrono::round<std::chrono::milliseconds>(start - *wall_at_start_);
  if (std::chrono::abs(step) < kMinClockStep) return std::chrono::milliseconds(0);
  wall_at_start_ = start;
  return step;
}

}  // namespace quorate::server
