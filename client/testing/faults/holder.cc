#include "client/testing/faults/holder.h"

#include <algorithm>

namespace quorate::testing::internal {

bool Holder::IsRenewedBy(const WriteCall& write) const {
  return (session != 0 && write.session == session) || (lease != 0 && write.lease == lease) ||
         std::ranges::count(write.ttl_keys, key) > 0;
}

bool Holder::MayBeRevoked() const {
  // A key with a longer TTL is more likely a marker or a cached value than a lock.
  constexpr std::chrono::minutes kMaxTtlOfLock{1};
  return session != 0 || lease != 0 || time_left <= kMaxTtlOfLock;
}

bool Holder::EndsWith(const Holder& other) const {
  if (session != other.session || lease != other.lease) return false;
  return session != 0 || lease != 0 ||
         (key == other.key && create_revision == other.create_revision);
}

}  // namespace quorate::testing::internal
