#include "client/call/callback_gate.h"

#include <chrono>
#include <thread>

namespace quorate::internal {

namespace {

// The destroying thread may hold a mutex that the callback needs, so its wait must end.
constexpr std::chrono::seconds kDestructorWait{1};
// One mutex can block the callbacks of many clients, and a second for each would add up. A callback
// that has outlasted two whole waits of this thread only gets the time to wake up and return. One
// wait is too little evidence, because the thread may have unlocked the mutex since.
constexpr std::chrono::milliseconds kStuckCallbackWait{10};
// Callbacks must not block, so most waits end after one such pause.
constexpr std::chrono::microseconds kGatePollInterval{200};

// The numbers of a thread's last two waits that lasted the whole kDestructorWait.
struct ExpiredWaits {
  std::uint64_t earlier = 0;
  std::uint64_t latest = 0;
};

}  // namespace

void CallbackGate::Wait(WaitLimit limit) const {
  if (running_ == 0 || generation_ != forks_.generation()) return;
  if (CallbackScope::active() || in_callback_.load()()) return;
  thread_local ExpiredWaits expired;
  const std::uint64_t number = ++waits_begun_;
  const bool stuck = waits_before_entry_ < expired.earlier;
  const std::chrono::milliseconds time = stuck ? kStuckCallbackWait : kDestructorWait;
  const auto deadline = limit == WaitLimit::kOneSecond
                            ? std::chrono::steady_clock::now() + time
                            : std::chrono::steady_clock::time_point::max();
  while (running_ != 0 && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(kGatePollInterval);
  }
  if (running_ != 0 && !stuck) expired = {.earlier = expired.latest, .latest = number};
}

}  // namespace quorate::internal
