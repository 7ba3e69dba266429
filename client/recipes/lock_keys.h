// The names of the keys that belong to a lock. For the lock KEY they are, in key order:
//
//   KEY                        the lock itself
//   KEY\0lock/value            the value that an elected leader has proclaimed
//   KEY\0lock/waiter/TICKET    one per waiter; the ticket has 16 hexadecimal digits
//   KEY\0lock/waiter/last      the ticket of the last waiter
//
// The zero byte keeps ordinary keys out of this range, and any permission for KEY covers it. If KEY
// is too long for a suffix, its end is replaced by a hash. Clients of all releases must agree on
// these names.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "quorate/read.h"
#include "quorate/write.h"

namespace quorate::internal {

std::string ProclaimedValueKey(std::string_view lock);
std::string WaiterPrefix(std::string_view lock);
// Tickets sort like their numbers.
std::string FormatTicket(std::uint64_t number);

struct LockKey {
  enum class Kind : std::uint8_t { kLock, kWaiter, kOther };
  Kind kind = Kind::kLock;
  std::string lock;  // without its end, if that was replaced by a hash
};
// A key without one of the suffixes above counts as a lock itself.
LockKey ParseLockKey(std::string_view key);
// Contains the lock and its waiters.
Range RangeOfLock(std::string_view lock);

// The smallest range that contains both keys.
Range RangeSpanning(std::string_view one, std::string_view other);

// Writes a key that is deleted when the session ends.
Change PutAttached(std::string key, std::string_view value);

}  // namespace quorate::internal
