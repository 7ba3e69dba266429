// The read level of a request.
#pragma once

#include "client/proto/wire.pb.h"

namespace quorate::wire {

inline const Freshness& StrongFreshness() {
  static const Freshness* const kStrongRead = [] {
    auto* const freshness = new Freshness();  // never destroyed, so that threads can outlive main()
    freshness->set_max_age_us(0);
    return freshness;
  }();
  return *kStrongRead;
}

// A read without a Freshness is strong. An empty one, which the library sends for an eventual read,
// requires nothing.
template <typename Request>
const Freshness& FreshnessOf(const Request& request) {
  return request.has_freshness() ? request.freshness() : StrongFreshness();
}

}  // namespace quorate::wire
