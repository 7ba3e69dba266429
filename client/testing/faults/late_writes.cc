#include "client/testing/faults/late_writes.h"

#include <algorithm>

#include "client/common/timed_wait.h"
#include "client/testing/faults/shapes.h"

namespace quorate::testing::internal {

void LateWrites::Held::Count(CallKind kind, const CallText& text) {
  const bool writes = kind == CallKind::kWrite;
  last_call = Clock::now();
  if (calls_left == 0) {
    is_released = is_released || !follows_writes || !writes;
  } else if (follows_writes && writes && retry == text.facts.fingerprint) {
    retry.reset();
  } else if (!follows_writes || writes) {
    --calls_left;
  }
}

void LateWrites::Hold(const CallRecord& write) {
  const bool is_last = write.Has(FaultKind::kLateLast);
  const std::uint32_t variant = write.fault->variant;
  const std::lock_guard lock(mutex_);
  held_[write.number] = {.follows_writes = is_last,
                         .calls_left = is_last ? variant : 1 + variant % kLateGaps,
                         .retry = write.facts().fingerprint,
                         .last_call = Clock::now()};
}

void LateWrites::AwaitTurn(std::uint64_t write) {
  // A program may check its result through a watch, without another call.
  constexpr std::chrono::milliseconds kQuietTime{200};
  const Clock::time_point limit = Clock::now() + kLongDelay;
  std::unique_lock lock(mutex_);
  while (!stopped_ && held_.contains(write) && !held_[write].is_released) {
    Held& held = held_[write];
    const Clock::time_point turn =
        held.calls_left > 0 ? limit : std::min(limit, held.last_call + kQuietTime);
    held.is_released = Clock::now() >= turn;
    if (!held.is_released) quorate::WaitUntil(changed_, mutex_, turn);
  }
}

void LateWrites::OnEnded(std::uint64_t write) {
  const std::lock_guard lock(mutex_);
  if (held_.erase(write) > 0) changed_.notify_all();
}

void LateWrites::BeforeCall(CallKind kind, const CallText& text) {
  const auto is_under_way = [](const auto& one) { return one.second.is_released; };
  std::unique_lock lock(mutex_);
  for (auto& [number, held] : held_) held.Count(kind, text);
  changed_.notify_all();
  // The write may never end, for example if it waits for a lock.
  quorate::WaitFor(changed_, lock, kSlowCall,
                   [&] { return stopped_ || std::ranges::none_of(held_, is_under_way); });
  std::erase_if(held_, is_under_way);
}

void LateWrites::Stop() {
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  changed_.notify_all();
}

}  // namespace quorate::testing::internal
