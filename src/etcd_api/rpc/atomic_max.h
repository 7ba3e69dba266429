// A maximum that several threads maintain.
#pragma once

#include <atomic>

namespace quorate::etcd_api {

// Writes only if the value is higher, so that the threads can keep the maximum in their caches.
template <typename Value>
void RaiseTo(std::atomic<Value>& maximum, Value value) {
  Value known = maximum.load();
  while (known < value && !maximum.compare_exchange_weak(known, value)) continue;
}

}  // namespace quorate::etcd_api
