#include "client/testing/faults/slow_clock.h"

#include "client/common/signals.h"
#include "client/common/timed_wait.h"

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
  ++open_writes_;
}

void SlowClock::AfterWrite() {
  const std::lock_guard lock(mutex_);
  --open_writes_;
  last_write_ = Clock::now();
}

void SlowClock::Run() {
  constexpr std::chrono::milliseconds kQuietTime{50};  // A burst of writes needs only one thaw.
  std::unique_lock lock(mutex_);
  while (!WaitFor(changed_, lock, kQuietTime, [this] { return stopped_; })) {
    const Clock::time_point now = Clock::now();
    SetFrozen(now < pause_ends_ && open_writes_ == 0 && now >= last_write_ + kQuietTime);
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
