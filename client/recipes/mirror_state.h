// The state that a Mirror's handles share with the operation that updates it.
#pragma once

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "client/common/fork.h"
#include "client/common/mutex.h"
#include "client/core/core.h"
#include "client/types/boot_clock.h"
#include "quorate/watch.h"

namespace quorate {

struct Mirror::State : std::enable_shared_from_this<State> {
  // The timers of the asynchronous waits, by the index that each one awaits.
  using Timers = std::multimap<std::uint64_t, boost::asio::steady_timer*>;

  void CloseAndWait(internal::WaitLimit limit) const {
    // Destroying `updated` would wait for threads that exist only in the parent.
    if (owner->inherited()) return internal::KeepForever(shared_from_this());
    gate->Close();
    stop.Cancel();
    gate->Wait(limit);
  }
  bool stopped() const { return gate->closed() || client_gate->closed(); }
  // Wakes all blocked threads, and the asynchronous waits for at most `index`. Only on the loop.
  void WakeWaiters(std::uint64_t index = UINT64_MAX) const {
    updated.notify_all();
    const ForkSafeLock lock(mutex);
    for (const auto& [awaited, timer] : timers) {
      if (awaited > index) break;
      timer->cancel();
    }
  }

  Range range;
  std::chrono::milliseconds max_age{0};
  std::weak_ptr<internal::Core> core;  // locked only on the loop
  std::shared_ptr<const internal::OwningProcess> owner;
  std::shared_ptr<internal::LoopHandle> loop;
  internal::CallbackGatePtr client_gate;
  const Cancellation stop = Cancellation::Make();
  const internal::CallbackGatePtr gate = std::make_shared<internal::CallbackGate>();
  mutable Mutex mutex;
  mutable std::condition_variable updated;
  Timers timers QUORATE_GUARDED_BY(mutex);
  std::map<std::string, Item, std::less<>> items QUORATE_GUARDED_BY(mutex);
  Token at QUORATE_GUARDED_BY(mutex);
  // The copy includes every write that was committed by this time.
  std::optional<internal::BootTime> fresh_as_of QUORATE_GUARDED_BY(mutex);
  std::string error QUORATE_GUARDED_BY(mutex) = "the initial load is in progress";
  // Set while the last scan or watch has failed for a reason that time alone does not remove.
  std::optional<Error> rejection QUORATE_GUARDED_BY(mutex);
  // Set while the last call of on_change has thrown.
  std::string callback_error QUORATE_GUARDED_BY(mutex);
};

}  // namespace quorate
