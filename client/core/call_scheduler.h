// Owns a client's outstanding calls and wakes each one at its deadline or next retry.
#pragma once

#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "client/call/call.h"
#include "client/call/call_heap.h"
#include "client/call/strand.h"

namespace quorate::internal {

// All calls share one timer. Used only on the client's loop.
class CallScheduler {
 public:
  // Must remove the call or move its wake time forward. Otherwise it is called again at once.
  using WakeHandler = std::function<void(Call& call, TimePoint now)>;

  CallScheduler(const Strand& strand, WakeHandler on_wake)
      : on_wake_(std::move(on_wake)), timer_(strand.executor()) {}

  // `guard` keeps this object alive during its timer callback. It must be set before ArmTimer().
  void SetGuard(std::weak_ptr<void> guard) { guard_ = std::move(guard); }

  // The call wakes at CallTimes::wake. Add() and SetWake() leave ArmTimer() to the caller.
  void Add(CallPtr call);
  CallPtr Remove(Call& call);
  // Makes the call count as submitted now.
  void Renumber(Call& call) { call.serial = ++last_serial_; }
  void SetWake(Call& call, TimePoint wake) { calls_.SetWake(call, wake); }
  // Wakes the call at `time`, or at the deadline of its current step if that is earlier.
  void WakeAt(Call& call, TimePoint time);
  // Wakes the calls at once, in this order.
  void WakeInOrder(const std::vector<Call*>& calls, TimePoint now);

  // Makes sure that the timer fires no later than the earliest wake time.
  void ArmTimer();
  void StopTimer() { timer_.cancel(); }

  bool empty() const { return calls_.empty(); }
  Call& earliest() const { return calls_.top(); }

  // Returns the matching calls in the order of submission. The list stays usable while they are
  // removed one by one.
  template <typename Predicate>
  std::vector<Call*> Select(const Predicate& matches) const {
    std::vector<Call*> selected;
    for (const CallPtr& call : calls_) {
      if (matches(*call)) selected.push_back(call.get());
    }
    std::ranges::sort(selected, {}, &Call::serial);
    return selected;
  }

 private:
  void OnTimer();
  void CatchUpAfterSuspend();

  const WakeHandler on_wake_;
  std::weak_ptr<void> guard_;
  CallHeap calls_;
  std::uint64_t last_serial_ = 0;
  boost::asio::steady_timer timer_;
  TimePoint armed_for_ = TimePoint::max();
  int counting_suspend_ = 0;                     // the number of calls with Call::counts_suspend
  std::chrono::nanoseconds boot_clock_lead_{0};  // over the timer's clock, after the last suspend
};

}  // namespace quorate::internal
