// Keeps the library's code loaded. If it is part of a plugin, dlclose() would unmap it under the
// threads and handlers that outlive their client.
#pragma once

#include <atomic>

#include "client/common/portability.h"

namespace quorate {

// Thread-safe. Each copy of the library in a process pins its own shared object.
class CodePin {
 public:
  // Pins the code until the process ends. The first call takes the dynamic loader's lock, which the
  // application holds while a plugin's static objects are constructed or destroyed. They may wait
  // for the client's loop, so the loop uses Request() instead.
  static void Set() {
    if (set_) return;
    portability::KeepLoaded(&set_);
    set_ = true;
  }

  // Leaves the pinning to the next blocking call that ends, or client that is destroyed.
  static void Request() { requested_ = true; }
  static void SetIfRequested() {
    if (requested_) Set();
  }

 private:
  static inline std::atomic<bool> set_ = false;
  static inline std::atomic<bool> requested_ = false;
};

}  // namespace quorate
