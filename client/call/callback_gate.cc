#include "client/call/callback_gate.h"

#include <chrono>
#include <thread>

namespace quorate::internal {

namespace {

// The destroying thread may hold a mutex that the callback needs, so its wait must end.
constexpr std::chrono::seconds kDestructorWait{1};
// Callbacks must not block, so most waits end after one such pause.
constexpr std::chrono::microseconds kGatePollInterval{200};

}  // namespace

void CallbackGate::Wait(WaitLimit limit) const {
  if (running_ == 0 || CallbackScope::active() || generation_ != ForkGuard::Generation()) return;
  const auto deadline = limit == WaitLimit::kOneSecond
                            ? std::chrono::steady_clock::now() + kDestructorWait
                            : std::chrono::steady_clock::time_point::max();
  while (running_ != 0 && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(kGatePollInterval);
  }
}

}  // namespace quorate::internal
