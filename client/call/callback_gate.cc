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

void CallbackGate::Wait(EndedBy caller) const {
  if (running_ == 0 || CallbackScope::active() || ::getpid() != process_) return;
  const auto deadline = caller == EndedBy::kDestructor
                            ? std::chrono::steady_clock::now() + kDestructorWait
                            : std::chrono::steady_clock::time_point::max();
  while (running_ != 0 && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(kGatePollInterval);
  }
}

}  // namespace quorate::internal
