// This folder has small utilities that the rest of the server uses. Reading order:
//
//   clock.h       this file: the node's clocks
//   logger.h      structured logging, with rate limits
//   log_clock.h   the times of log lines
//   worker.h      threads for blocking work
//   watchdog.h    finds the threads that make no progress
//   stall_meter.h measures stalls of the event loop
//   slots.h       a table of objects with handles that are never reused
//   histogram.h   histograms with exponential buckets
#pragma once

#include <time.h>

#include "base/cpu_time.h"
#include "raft/types.h"
#include "src/node/host/steady_clock.h"

namespace quorate::server {

inline SteadyClock process_clock;

// Reads CLOCK_BOOTTIME, which unlike CLOCK_MONOTONIC advances while the machine is suspended. The
// result never decreases within the process. Thread-safe.
inline raft::Time BootTime() {
  return process_clock.Now([] {
    timespec now{};
    clock_gettime(CLOCK_BOOTTIME, &now);
    return std::chrono::duration_cast<raft::Time>(std::chrono::seconds(now.tv_sec) +
                                                  std::chrono::nanoseconds(now.tv_nsec));
  });
}

// Returns the time since the Unix epoch, which may be wrong and may jump. Thread-safe.
inline std::chrono::microseconds WallClock() {
  return std::chrono::duration_cast<std::chrono::microseconds>(
      std::chrono::system_clock::now().time_since_epoch());
}

}  // namespace quorate::server
