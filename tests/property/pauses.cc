#include "tests/property/pauses.h"

#include <pthread.h>

#include <chrono>
#include <optional>
#include <random>
#include <thread>

namespace quorate::property {
namespace {

thread_local std::optional<std::minstd_rand> pause_random;

void MaybePause() {
  constexpr unsigned kOneIn = 8;
  if (pause_random && (*pause_random)() % kOneIn == 0) {
    std::this_thread::sleep_for(std::chrono::microseconds(300));
  }
}

}  // namespace

RandomPauses::RandomPauses(std::uint64_t seed) {
  pause_random.emplace(seed);
}

RandomPauses::~RandomPauses() {
  pause_random.reset();
}

}  // namespace quorate::property

// The linker's --wrap option defines these names.
// NOLINTBEGIN(bugprone-reserved-identifier)
extern "C" int __real_pthread_mutex_lock(pthread_mutex_t* mutex);
extern "C" int __wrap_pthread_mutex_lock(pthread_mutex_t* mutex) {
  quorate::property::MaybePause();
  return __real_pthread_mutex_lock(mutex);
}
// NOLINTEND(bugprone-reserved-identifier)
