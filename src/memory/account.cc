#include "src/memory/account.h"

#include <algorithm>
#include <atomic>

namespace quorate::memory {

static_assert(SizeClasses::kMinBytes == Account::kSmallConnectionBytes);
static_assert(SizeClasses::kMaxBytes == Account::kMaxModestBytes);

bool Account::HasRoomAboveSmall(std::size_t bytes) const {
  if (IsModest(bytes)) {
    return bytes <= pool_->Available(port_, is_gateway_ ? Pool::kGatewayShare : Pool::kModestShare);
  }
  if (HasRoomAsNewcomer(bytes)) return true;
  const std::size_t free = AvailableAboveSmall();
  const bool fits = bytes <= (has_user() ? free : pool_->Available(port_, Pool::kLargeShare));
  const bool granted = fits && IsBelowThreshold(free - std::min(free, bytes));
  if (!granted || held_ + bytes > modest_limit()) StartProbation();
  return granted;
}

// Slow readers can keep the large holders' share full for minutes. A connection on probation may
// exceed that share a little, but always leaves room for a modest holder.
bool Account::HasRoomAsNewcomer(std::size_t bytes) const {
  const std::size_t limit = pool_->limit(port_);
  return !has_user() && held_ + bytes <= std::min(modest_limit(), limit / kNewcomerDivisor) &&
         bytes + limit / kModestDivisor <= AvailableAboveSmall();
}

// A crowd's replies would fill the newcomers' room too, and starve a waiter with precedence.
bool Account::IsInCrowd(std::size_t bytes) const {
  // A transport's buffers can lift the holders of equal replies into the next class.
  const std::size_t size = held_ + bytes + kSmallConnectionBytes;
  return pool_->holders_.TotalUpTo(size) > pool_->limit(port_) / kCrowdDivisor;
}

// Waiting replies take memory as soon as it is free, so they must leave some for new requests.
bool Account::MayReserve(std::size_t bytes) const {
  if (bytes <= kTinyBytes) return HasRoom(bytes);
  if (IsSmall(bytes)) return bytes <= pool_->Available(port_, Pool::kGatewayShare);
  if (IsModest(bytes)) return HasRoom(bytes);
  if (HasRoomAsNewcomer(bytes) && !IsInCrowd(bytes)) return true;
  const auto padded = [this](std::size_t size) {
    return size + std::min(size, pool_->limit(port_) / kHeadroomDivisor);
  };
  const std::size_t awaited = pool_->awaited();
  const std::size_t in_pool = padded(std::max(bytes, awaited));
  const std::size_t in_account =
      std::max(bytes, has_waiters() ? std::min(awaited, modest_limit()) : 0);
  const std::size_t free = AvailableAboveSmall();
  const bool fits = in_pool <= (has_user() ? free : pool_->Available(port_, Pool::kLargeShare));
  const bool granted = fits && IsBelowThreshold(free - padded(in_account), in_account);
  if (!granted || held_ + bytes > modest_limit()) StartProbation();
  return granted;
}

// Replies take a holder's whole share. Its short requests may still queue behind them, while those
// of the whole port hold under an eighth of the pool, and leave the headroom to small holders.
bool Account::HasRoomForRequest(std::size_t bytes, std::size_t in_flight) const {
  const std::size_t limit = pool_->limit(port_);
  return HasRoom(bytes) || (bytes <= kTinyBytes && in_flight * bytes < limit / 8 &&
                            pool_->AvailableToSmall(port_) > limit / kHeadroomDivisor);
}

bool Account::HasRoomToKeep(std::size_t bytes) const {
  const bool exempt =
      has_user() || held_ + bytes <= kTinyBytes || (IsSmall(bytes) && IsModest(bytes));
  if (exempt || bytes <= pool_->Available(port_, Pool::kLargeShare)) return HasRoom(bytes);
  StartProbation();
  return false;
}

bool Account::IsModest(std::size_t bytes) const {
  if (held_ + bytes > modest_limit()) return false;
  if (user_ != nullptr) {
    return held_by_user() + bytes <= 2 * modest_limit() && !HasTooManyConnections();
  }
  return is_gateway_ || Clock::now() >= probation_ends_;
}

std::size_t Account::modest_limit() const {
  return std::min(kMaxModestBytes, pool_->limit(port_) / kModestDivisor);
}

bool Account::MustShrink() const {
  if (held_ == 0 || !pool_->IsScarce(port_)) return false;
  if (!IsSmall(0)) return !IsBelowThreshold(AvailableAboveSmall());
  // Hundreds of small holders can fill the pool too.
  return held_ > kTinyBytes && pool_->Available(port_) < pool_->limit(port_) / kLastReserveDivisor;
}

bool Account::MustNotStall(std::size_t bytes) const {
  if (!pool_->IsScarce(port_)) return false;
  const std::size_t free = pool_->Available(port_, Pool::kLargeShare);
  return MustShrink() || bytes > std::max(kSmallConnectionBytes, free / kStalledDivisor);
}

bool Account::HasTooManyConnections() const {
  return overhead_of_user() > pool_->limit(Port::kSockets) / 2 &&
         total_of_user() / kUserFactor > pool_->Available(Port::kSockets, Pool::kModestShare);
}

bool Account::IsBelowThreshold(std::size_t free, std::size_t added) const {
  return (held_ + added) / kConnectionFactor <= free &&
         (CountedForUser() + added) / kUserFactor <= free;
}

// A separate limit for the native port leaves out the cost of connections.
std::size_t Account::CountedForUser() const {
  return pool_->limit(port_) < pool_->limit(Port::kSockets) ? held_by_user() : total_of_user();
}

void Account::SetOverhead(std::size_t bytes) {
  const std::size_t difference = bytes - std::exchange(overhead_, bytes);  // may wrap around
  if (user_ != nullptr) user_->overhead.fetch_add(difference, std::memory_order_relaxed);
}

void Account::Report() {
  const std::size_t rounded = (held_ + kStepBytes - 1) / kStepBytes * kStepBytes;
  const bool releases = rounded < reported_;
  pool_->holders_.OnResize(reported_, rounded);
  const std::size_t difference = rounded - std::exchange(reported_, rounded);  // may wrap around
  pool_->counter(port_).fetch_add(difference);
  if (is_gateway_) pool_->forwarded_.fetch_add(difference);
  if (user_ != nullptr) user_->held.fetch_add(difference);
  if (releases) pool_->OnRelease();
}

void Account::ChangeUser(std::string_view user) {
  const std::size_t overhead = overhead_;
  SetOverhead(0);
  if (user_ != nullptr) user_->held.fetch_sub(reported_, std::memory_order_relaxed);
  user_name_ = user;
  user_ = user.empty() ? nullptr : pool_->CountersOf(user);
  if (user_ != nullptr) user_->held.fetch_add(reported_, std::memory_order_relaxed);
  SetOverhead(overhead);
  pool_->OnRelease();  // for the former user
}

}  // namespace quorate::memory
