// Measures work by CPU time, which leaves out the time that other threads have the processor.
#pragma once

#include <chrono>
#include <ctime>

namespace quorate {

// Returns the CPU time that the calling thread has used.
inline std::chrono::microseconds ThreadCpuTime() {
  timespec used{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return std::chrono::duration_cast<std::chrono::microseconds>(
      std::chrono::seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec));
}

}  // namespace quorate
