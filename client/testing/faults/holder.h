// The holder of a lock or a lease.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "client/testing/faults/calls.h"

namespace quorate::testing::internal {

// A key with a session, a lease, or else a TTL.
struct Holder {
  std::string key;
  std::uint64_t create_revision = 0;
  std::uint64_t session = 0;
  std::uint64_t lease = 0;
  std::chrono::microseconds time_left{0};  // at most
  bool is_waiter = false;                  // its key is in the queue of a lock

  bool IsRenewedBy(const WriteCall& write) const;
  bool MayBeRevoked() const;
  // True if both have the same session or lease, or are the same key with a TTL.
  bool EndsWith(const Holder& other) const;
};

}  // namespace quorate::testing::internal
