#include "client/recipes/lock_keys.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "client/common/fnv.h"
#include "client/common/hex.h"
#include "client/proto/limits.h"
#include "client/recipes/calls.h"

namespace quorate::internal {

namespace {

// Leaves room for the hash and the longest suffix.
constexpr std::size_t kMaxLockStemBytes = wire::kMaxKeyBytes - 64;

std::string LockFolder(std::string_view lock) {
  std::string folder(lock.substr(0, kMaxLockStemBytes));
  folder.append(1, '\0').append("lock");
  if (lock.size() > kMaxLockStemBytes) folder.append("-").append(FormatTicket(Fnv1a64(lock)));
  return folder.append("/");
}

}  // namespace

std::string ProclaimedValueKey(std::string_view lock) {
  return LockFolder(lock).append("value");
}

std::string WaiterPrefix(std::string_view lock) {
  return LockFolder(lock).append("waiter/");
}

std::string FormatTicket(std::uint64_t number) {
  return FormatHex(number, 16);
}

LockKey ParseLockKey(std::string_view key) {
  using namespace std::string_view_literals;
  const std::size_t folder = key.rfind("\0lock"sv);
  const std::size_t slash = key.find('/', folder);
  if (slash == std::string_view::npos) return {LockKey::Kind::kLock, std::string(key)};
  constexpr std::string_view kWaiter = "/waiter/";
  const std::string_view suffix = key.substr(slash);
  const bool waits =
      suffix.starts_with(kWaiter) && suffix.size() == kWaiter.size() + FormatTicket(0).size();
  return {waits ? LockKey::Kind::kWaiter : LockKey::Kind::kOther,
          std::string(key.substr(0, folder))};
}

Range RangeOfLock(std::string_view lock) {
  const std::string prefix = WaiterPrefix(lock);
  // A shortened name may sort before the lock key.
  return RangeSpanning(lock, lock < prefix ? prefix + FormatTicket(~std::uint64_t{0}) : prefix);
}

Range RangeSpanning(std::string_view one, std::string_view other) {
  return {std::string(std::min(one, other)), KeyAfter(std::max(one, other))};
}

Change PutAttached(std::string key, std::string_view value) {
  Change put = Change::Put(std::move(key), std::string(value));
  put.attach = true;
  return put;
}

}  // namespace quorate::internal
