#include "src/memory/account.h"

#include <atomic>

#include "base/assert.h"
#include "base/situation.h"

namespace quorate::memory {

Account::~Account() {
  SetOverhead(0);
  if (count_situation == nullptr) return;
  QUORATE_ASSERT(held_ == 0 && reported_ == 0, "a closed account holds nothing");
}

bool Account::AskPolicy(const Claim& claim) {
  const Decision decision = DecisionOn(claim);
  if (decision.starts_probation) StartProbation();
  return decision.granted;
}

HolderState Account::State(std::size_t claimed) const {
  return {.held = held_,
          .held_by_user = held_by_user(),
          .overhead_of_user = has_user() ? user_->overhead.load(std::memory_order_relaxed) : 0,
          // A transport's buffers can lift the holders of equal replies into the next class.
          .crowd = pool_->holders_.TotalUpTo(held_ + claimed + kSmallConnectionBytes),
          .has_user = has_user(),
          .is_gateway = is_gateway_,
          .has_waiters = has_waiters(),
          .on_probation = !has_user() && !is_gateway_ && Clock::now() < probation_ends_};
}

std::pair<std::size_t, std::size_t> Account::PoolUsage() const {
  const PoolState state = pool();
  return {state.limit - state.Free(), state.limit};
}

void Account::SetOverhead(std::size_t bytes) {
  const std::size_t difference = bytes - std::exchange(overhead_, bytes);  // may wrap around
  if (user_ != nullptr) user_->overhead.fetch_add(difference, std::memory_order_relaxed);
}

void Account::Report() {
  if (count_situation != nullptr) {
    QUORATE_ASSERT(reported_ <= pool_->used(port_) && (!has_user() || reported_ <= held_by_user()),
                   "the totals of the pool and the user include each account");
  }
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
  if (on_user_) on_user_(user_name_);
  pool_->OnRelease();  // for the former user
}

}  // namespace quorate::memory
