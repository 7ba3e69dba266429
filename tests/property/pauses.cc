#include "tests/property/pauses.h"

#include <pthread.h>

#include <utility>

namespace quorate::property {
namespace {

thread_local const std::function<void()>* active_pause = nullptr;

void Pause() {
  if (active_pause == nullptr) return;
  const std::function<void()>* const pause = std::exchange(active_pause, nullptr);
  (*pause)();
  active_pause = pause;
}

}  // namespace

PauseBeforeLocks::PauseBeforeLocks(std::function<void()> pause) : pause_(std::move(pause)) {
  active_pause = &pause_;
}

PauseBeforeLocks::~PauseBeforeLocks() {
  active_pause = nullptr;
}

}  // namespace quorate::property

// The linker's --wrap option defines these names.
// NOLINTBEGIN(bugprone-reserved-identifier)
extern "C" int __real_pthread_mutex_lock(pthread_mutex_t* mutex);
extern "C" int __wrap_pthread_mutex_lock(pthread_mutex_t* mutex) {
  quorate::property::Pause();
  return __real_pthread_mutex_lock(mutex);
}
// NOLINTEND(bugprone-reserved-identifier)
