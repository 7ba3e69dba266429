// Tells when the command under a lock must stop, and when it must be killed.
#pragma once

#include "client/types/boot_clock.h"
#include "quorate/lock.h"

namespace quorate::tools {

// Poll this object for as long as the command runs.
class LockDeadline {
 public:
  explicit LockDeadline(const Lock& lock);

  // Unlike Lock::lost(), this stays true after a late reply to a keep-alive.
  bool Lost();
  // True from shortly before the earliest time at which the lock can expire. Implies Lost().
  bool ExpiryIsNear();

 private:
  const Lock& lock_;
  internal::BootTime kill_at_;
  bool lost_ = false;
};

}  // namespace quorate::tools
