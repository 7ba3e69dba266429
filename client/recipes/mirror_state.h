// The state that a Mirror's handles share with the operation that updates it.
#pragma once

#include <chrono>
#include <condition_variable>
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
  void CloseAndWait(internal::WaitLimit limit) const {
    // Destroying `updated` would wait for threads that exist only in the parent.
    if (owner->inherited()) return internal::KeepForever(shared_from_this());
    gate->Close();
    stop.Cancel();
    gate->Wait(limit);
  }
  bool stopped() const { return gate->closed() || client_gate->closed(); }

  Range range;
  std::chrono::milliseconds max_age{0};
  std::weak_ptr<internal::Core> core;  // locked only on the loop
  std::shared_ptr<const internal::OwningProcess> owner;
  std::shared_ptr<internal::LoopHandle> loop;
  internal::CallbackGatePtr client_gate;
  const Cancellation stop = Cancellation::Make();
  const internal::CallbackGatePtr gate = std::make_shared<internal::CallbackGate>();
  mutable Mutex mutex;
  mutable std::condition_variable_any updated;
  std::map<std::string, Item, std::less<>> items QUORATE_GUARDED_BY(mutex);
  Token at QUORATE_GUARDED_BY(mutex);
  // The copy includes every write that was committed by this time.
  std::optional<internal::BootTime> fresh_as_of QUORATE_GUARDED_BY(mutex);
  std::string error QUORATE_GUARDED_BY(mutex) = "the initial load is in progress";
  // Set while the last scan or watch has failed for lack of a permission.
  std::optional<Error> denial QUORATE_GUARDED_BY(mutex);
  // Set while the last call of on_change has thrown.
  std::string callback_error QUORATE_GUARDED_BY(mutex);
};

}  // namespace quorate
