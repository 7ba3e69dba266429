#include "src/memory/account.h"

#include <atomic>

namespace quorate::memory {

bool Account::HasRoom(std::size_t bytes) const {
  if (IsSmall(bytes)) return bytes <= pool_->Available(port_);
  const std::size_t free = pool_->AvailableToLarge(port_);
  return bytes <= free && IsBelowThreshold(free - bytes);
}

bool Account::MustShrink() const {
  if (held_ == 0 || !pool_->IsScarce(port_)) return false;
  if (!IsSmall(0)) return !IsBelowThreshold(pool_->AvailableToLarge(port_));
  // Hundreds of small holders can fill the pool too.
  return held_ > kTinyBytes && pool_->Available(port_) < pool_->limit(port_) / 16;
}

bool Account::IsSmall(std::size_t bytes) const {
  return held_ + bytes <= kSmallConnectionBytes && held_by_user() + bytes <= kSmallUserBytes;
}

bool Account::IsBelowThreshold(std::size_t free) const {
  return held_ / kConnectionFactor <= free && held_by_user() / kUserFactor <= free;
}

std::size_t Account::held_by_user() const {
  return user_ == nullptr ? 0 : user_->load(std::memory_order_relaxed);
}

void Account::Report() {
  const std::size_t rounded = (held_ + kStepBytes - 1) / kStepBytes * kStepBytes;
  const std::size_t difference = rounded - std::exchange(reported_, rounded);  // may wrap around
  pool_->counter(port_).fetch_add(difference, std::memory_order_relaxed);
  if (user_ != nullptr) user_->fetch_add(difference, std::memory_order_relaxed);
}

void Account::ChangeUser(std::string_view user) {
  if (user_ != nullptr) user_->fetch_sub(reported_, std::memory_order_relaxed);
  user_name_ = user;
  user_ = user.empty() ? nullptr : pool_->CounterOf(user);
  if (user_ != nullptr) user_->fetch_add(reported_, std::memory_order_relaxed);
}

}  // namespace quorate::memory
