#include "client/core/call_scheduler.h"

#include <algorithm>
#include <chrono>

namespace quorate::internal {

namespace {

// The timer stays set when its call ends, and keeps the loop's run() from returning until it fires.
constexpr std::chrono::seconds kMaxTimerDelay{1};
// A smaller change of the difference between two clocks may be an error of measurement.
constexpr std::chrono::milliseconds kShortestSuspend{10};

}  // namespace

void CallScheduler::Add(CallPtr call) {
  Renumber(*call);
  if (call->counts_suspend) {
    call->times.started_at_boot_time = BootClock::now();
    if (++counting_suspend_ == 1) armed_for_ = TimePoint::max();  // the timer must fire sooner
  }
  calls_.Add(std::move(call));
}

CallPtr CallScheduler::Remove(Call& call) {
  if (call.counts_suspend) --counting_suspend_;
  return calls_.Remove(call);
}

void CallScheduler::WakeAt(Call& call, TimePoint time) {
  calls_.SetWake(call, std::min(call.times.step_deadline, time));
  ArmTimer();
}

// The heap does not keep the order of equal times.
void CallScheduler::WakeInOrder(const std::vector<Call*>& calls, TimePoint now) {
  TimePoint time = now - std::chrono::nanoseconds(calls.size());
  for (Call* call : calls) WakeAt(*call, time += std::chrono::nanoseconds(1));
}

void CallScheduler::ArmTimer() {
  if (calls_.empty() || calls_.top().times.wake >= armed_for_) return;
  const std::chrono::milliseconds longest =
      counting_suspend_ > 0 ? kSuspendCheckInterval : kMaxTimerDelay;
  armed_for_ = std::min(calls_.top().times.wake, Clock::now() + longest);
  timer_.expires_at(armed_for_);
  timer_.async_wait([this, guard = guard_](const boost::system::error_code& error) {
    if (error) return;  // stopped, or set to an earlier time
    if (const auto alive = guard.lock()) OnTimer();
  });
}

// The clocks are read in the order that underestimates the suspend, so no call wakes too early.
void CallScheduler::CatchUpAfterSuspend() {
  const BootTime boot_now = BootClock::now();
  const TimePoint now = Clock::now();
  const auto lead = boot_now.time_since_epoch() - now.time_since_epoch();
  if (std::chrono::abs(lead - boot_clock_lead_) < kShortestSuspend) return;
  boot_clock_lead_ = lead;
  for (Call* call : Select([](const Call& one) { return one.counts_suspend; })) {
    CallTimes& times = call->times;
    const auto slept = (boot_now - times.started_at_boot_time) - (now - times.started);
    if (slept.count() <= 0) continue;
    times.started -= slept;
    times.deadline -= slept;
    times.step_deadline -= slept;
    calls_.SetWake(*call, times.wake - slept);
  }
}

void CallScheduler::OnTimer() {
  if (counting_suspend_ > 0) CatchUpAfterSuspend();
  armed_for_ = TimePoint::max();
  const TimePoint now = Clock::now();
  while (!calls_.empty() && calls_.top().times.wake <= now) on_wake_(calls_.top(), now);
  ArmTimer();
}

}  // namespace quorate::internal
