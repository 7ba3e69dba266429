#include "src/memory/heap_trimmer.h"

#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <fstream>
#include <mutex>

#include "src/memory/allocator.h"

namespace quorate::memory {
namespace {

// About the time in which the process could fill `headroom` with new pages.
std::chrono::milliseconds TimeToFill(std::uint64_t headroom) {
  constexpr std::uint64_t kBytesPerMillisecond = 2 << 20;
  return std::chrono::milliseconds(
      std::clamp<std::uint64_t>(headroom / kBytesPerMillisecond, 10, 1'000));
}

}  // namespace

std::uint64_t ResidentBytes() {
  std::uint64_t mapped_pages = 0;
  std::uint64_t resident_pages = 0;
  std::ifstream("/proc/self/statm") >> mapped_pages >> resident_pages;
  return resident_pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

HeapTrimmer::HeapTrimmer(std::uint64_t budget) : budget_(budget) {
  ConfigureAllocator(budget);
  thread_ = std::jthread([this](const std::stop_token& stop) { Run(stop); });
}

// Pages that are released and needed again cost page faults, so a process that has stopped growing
// is left alone.
void HeapTrimmer::Run(const std::stop_token& stop) const {
  ::pthread_setname_np(::pthread_self(), "trim");
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any stopped;
  std::uint64_t lowest = 0;  // resident memory since the last trim
  while (!stop.stop_requested()) {
    ReleaseIdlePages();
    std::uint64_t resident = ResidentBytes();
    if (resident > std::max(budget_ / 3 * 2, lowest + budget_ / 32)) {
      ReleaseFreePages();
      lowest = resident = ResidentBytes();
    }
    lowest = std::min(lowest, resident);
    const std::uint64_t headroom = budget_ - std::min(budget_, resident);
    stopped.wait_for(lock, stop, TimeToFill(headroom / 4), [] { return false; });
  }
}

}  // namespace quorate::memory
