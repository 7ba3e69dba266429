#include "client/testing/faults/slow_clock.h"

#include "client/common/signals.h"

namespace quorate::testing::internal {

SlowClock::~SlowClock() {
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
    changed_.notify_one();
  }
  if (thread_.joinable()) thread_.join();
}

void SlowClock::PauseFor(Clock::duration time) {
  const std::lock_guard lock(mutex_);
  pause_ends_ = Clock::now() + time;
  if (!thread_.joinable()) thread_ = StartWithoutSignals([this] { Run(); });
}

void SlowClock::BeforeWrite() {
  const std::lock_guard lock(mutex_);
  SetFrozen(false);
  last_write_ = Clock::now();
}

void SlowClock::Run() {
  constexpr std::chrono::milliseconds kTimeForWrite{50};  // to pass from a relay into the log
  std::unique_lock lock(mutex_);
  while (!changed_.wait_for(lock, kTimeForWrite, [this] { return stopped_; })) {
    const Clock::time_point now = Clock::now();
    SetFrozen(now < pause_ends_ && now >= last_write_ + kTimeForWrite);
  }
}

// After an error, the next call thaws the cluster again.
void SlowClock::SetFrozen(bool frozen) {
  if (frozen == may_be_frozen_) return;
  const auto changed =
      cluster_.ChangeMembers({frozen ? MemberChange::Freeze() : MemberChange::Thaw()});
  may_be_frozen_ = frozen || !changed;
}

}  // namespace quorate::testing::internal
