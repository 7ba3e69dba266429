#include "storage/state/commands/sessions/session_usage.h"

#include "client/proto/limits.h"

namespace quorate::storage {
namespace {

bool WithinShare(std::size_t held, std::size_t total, std::size_t limit) {
  constexpr std::size_t kTimesFree = 4;
  const std::size_t unreserved = limit - limit / 100;
  return total < unreserved && held < kTimesFree * (unreserved - total);
}

// A user with fewer bytes has not caused the shortage.
constexpr std::size_t kSmallHolderBytes = 64 << 10;
// What WithinShare() keeps for administrators.
constexpr std::size_t kAdministratorBytes = kMaxTotalResponseBytes / 100;

constexpr std::size_t LimitWithEighthsOfReserve(std::size_t eighths) {
  return kMaxTotalResponseBytes + kResponseReserveBytes / 8 * eighths;
}

// The factor admits a user with a full share after others have filled the cache. One user alone
// never fills it, and all limited users together stop before an administrator does.
bool WithinShareOfReserve(std::size_t held, std::size_t total) {
  constexpr std::size_t kTimesFree = 16;
  constexpr std::size_t kMaxHeld = kMaxTotalResponseBytes / 8 * 7;
  constexpr std::size_t kLimit = LimitWithEighthsOfReserve(6);
  return total < kLimit && held < kMaxHeld && held < kTimesFree * (kLimit - total);
}

}  // namespace

SessionUsage::Account SessionUsage::AddSession(std::string_view user, std::size_t response_bytes) {
  const auto account = by_user_.try_emplace(std::string(user)).first;
  ++account->second.sessions;
  ++total_.sessions;
  AddResponseBytes(account, response_bytes);
  return account;
}

void SessionUsage::RemoveSession(Account account, std::size_t response_bytes) {
  RemoveResponseBytes(account, response_bytes);
  --total_.sessions;
  if (--account->second.sessions == 0) by_user_.erase(account);
}

void SessionUsage::AddResponseBytes(Account account, std::size_t bytes) {
  account->second.response_bytes += bytes;
  total_.response_bytes += bytes;
}

void SessionUsage::RemoveResponseBytes(Account account, std::size_t bytes) {
  account->second.response_bytes -= bytes;
  total_.response_bytes -= bytes;
}

std::size_t SessionUsage::SessionsOf(std::string_view user) const {
  const auto account = by_user_.find(user);
  return account == by_user_.end() ? 0 : account->second.sessions;
}

bool SessionUsage::MayOpenSession(std::string_view limited_user) const {
  return WithinShare(SessionsOf(limited_user), total_.sessions, wire::kMaxSessions);
}

bool SessionUsage::MayCacheResponse(Account account, Share share) const {
  if (share == Share::kUnlimited) return total_.response_bytes < kMaxTotalResponseBytes;
  return WithinShare(account->second.response_bytes, total_.response_bytes, kMaxTotalResponseBytes);
}

// Every sequential write is the oldest of its session, and the session may then stay idle. Such
// writes get only the first part of the reserve. The rest is for those that unblock later results,
// and for users who hold little.
bool SessionUsage::MayCacheOldestResponse(Account account, Share share,
                                          std::size_t session_bytes) const {
  const std::size_t total = total_.response_bytes;
  const std::size_t held = account->second.response_bytes;
  const bool unblocks = session_bytes > 0;
  if (share == Share::kUnlimited) {
    return total < LimitWithEighthsOfReserve(unblocks || held < kAdministratorBytes ? 8 : 2);
  }
  if (unblocks || held < kSmallHolderBytes) return WithinShareOfReserve(held, total);
  return WithinShare(held, total, LimitWithEighthsOfReserve(1));
}

// Only the first half of the cache is lent, and a session leaves as much of it as it holds.
bool SessionUsage::MayBorrow(std::size_t session_bytes) const {
  return session_bytes + total_.response_bytes < kMaxTotalResponseBytes / 2;
}

}  // namespace quorate::storage
