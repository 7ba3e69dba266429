// Charges memory to a connection and its user, and applies the decisions of policy.h.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "src/memory/policy.h"
#include "src/memory/pool.h"

namespace quorate::memory {

// With access control, all callers that are not users share one limit. No user can have this name.
inline constexpr std::string_view kUnknownUser = "?";

// The memory of one connection. An account and its charges belong to one thread.
class Account {
 public:
  // A connection without a user counts as modest this long after it opened, was last denied memory,
  // or last asked for more than a modest amount.
  static constexpr std::chrono::seconds kProbation{1};

  Account(std::shared_ptr<Pool> pool, Port port) : pool_(std::move(pool)), port_(port) {}
  ~Account();
  Account(const Account&) = delete;
  Account& operator=(const Account&) = delete;

  // Moves all charges to this user. The name is empty unless access control is on and identifies
  // the caller, because unrelated clients may otherwise share a name.
  void SetUser(std::string_view user) {
    if (user != user_name_) ChangeUser(user);
  }

  // Calls `observer` with the new name after each change of the user.
  void ObserveUser(std::function<void(const std::string&)> observer) {
    on_user_ = std::move(observer);
  }

  // The fixed cost of the connection, which its port charges to the pool. It counts towards the
  // user's threshold, but never stops a small holder.
  void SetOverhead(std::size_t bytes);

  // Only for the connections of a member's HTTP and etcd ports. Such a gateway reads its replies at
  // once, and needs them to complete responses that hold memory.
  void MarkAsGateway() {
    if (!std::exchange(is_gateway_, true)) pool_->forwarded_.fetch_add(reported_);
  }
  bool is_gateway() const { return is_gateway_; }

  // Decides the claim, and starts a probation if the decision says so. It charges nothing.
  bool Ask(const Claim& claim) { return IsPlainlyGranted(claim) || AskPolicy(claim); }
  bool AskForBuffer(std::size_t bytes) { return Ask({Purpose::kBuffer, bytes}); }
  // The same answer without any effect, for the purposes that never start a probation.
  bool Allows(const Claim& claim) const { return DecisionOn(claim).granted; }
  std::size_t BudgetFor(Budget budget) const { return memory::BudgetFor(pool(), budget); }
  // Whether the connection would still be a small or a modest holder with `bytes` more.
  bool IsSmall(std::size_t bytes) const {
    return memory::IsSmall({.held = held_, .held_by_user = held_by_user()}, bytes);
  }
  bool IsModest(std::size_t bytes) const { return memory::IsModest(pool(), State(bytes), bytes); }
  std::size_t modest_limit() const { return ModestLimit(pool_->limit(port_)); }
  bool IsMemoryScarce() const { return pool().IsScarce(); }
  // For error messages: the bytes that the port cannot use at present, and its limit.
  std::pair<std::size_t, std::size_t> PoolUsage() const;
  // Makes the waiters of the pool test their conditions again, as a release would.
  void WakeWaiters() const { pool_->OnRelease(); }
  void StartProbation() { probation_ends_ = Clock::now() + kProbation; }

  std::size_t held() const { return held_; }
  std::size_t held_by_user() const { return user_ == nullptr ? 0 : user_->held.load(); }
  bool has_waiters() const { return waiters_ > 0; }
  bool has_user() const { return user_ != nullptr; }
  const std::string& user() const { return user_name_; }
  Port port() const { return port_; }

 private:
  friend class Charge;
  friend class WaitQueue;
  using Clock = std::chrono::steady_clock;

  // The shared counters change in steps, because atomic operations are slow.
  static constexpr std::size_t kStepBytes = 2 << 10;

  void Change(std::size_t released, std::size_t added) {
    held_ = held_ - released + added;
    if (held_ > reported_ || held_ == 0 || reported_ - held_ > 2 * kStepBytes) Report();
  }
  void Report();
  void ChangeUser(std::string_view user);
  PoolState pool() const { return pool_->State(port_); }
  HolderState State(std::size_t claimed) const;
  Decision DecisionOn(const Claim& claim) const {
    return Decide(pool(), State(claim.bytes), claim);
  }
  bool AskPolicy(const Claim& claim);
  // A shortcut for nearly all requests, which saves reading the clock. Decide() grants these too.
  bool IsPlainlyGranted(const Claim& claim) const {
    const bool is_plain = claim.purpose == Purpose::kBuffer || claim.purpose == Purpose::kRequest ||
                          (claim.purpose == Purpose::kReply && claim.bytes <= kTinyBytes);
    return is_plain && IsSmall(claim.bytes) && claim.bytes <= pool().FreeForSmall();
  }

  const std::shared_ptr<Pool> pool_;
  const Port port_;
  std::string user_name_;
  std::shared_ptr<Pool::User> user_;  // null without a user
  std::function<void(const std::string&)> on_user_;
  std::size_t held_ = 0;
  std::size_t reported_ = 0;  // to the shared counters; at least held_
  std::size_t overhead_ = 0;
  std::size_t waiters_ = 0;  // in Acquire()
  bool is_gateway_ = false;
  Clock::time_point probation_ends_ = Clock::now() + kProbation;
};

// Counts bytes in an account until it is destroyed. It moves with the bytes, so that nobody has
// to ask for the same memory twice. A charge without an account counts nothing.
class Charge {
 public:
  Charge() = default;
  explicit Charge(std::shared_ptr<Account> account, std::size_t bytes = 0)
      : account_(std::move(account)) {
    Resize(bytes);
  }
  Charge(Charge&& other) noexcept
      : account_(std::move(other.account_)), bytes_(std::exchange(other.bytes_, 0)) {}
  Charge& operator=(Charge&& other) noexcept {
    Charge taken(std::move(other));
    std::swap(account_, taken.account_);
    std::swap(bytes_, taken.bytes_);
    return *this;
  }
  ~Charge() { Resize(0); }

  void Resize(std::size_t bytes) {
    if (account_ != nullptr && bytes != bytes_) account_->Change(bytes_, bytes);
    bytes_ = bytes;
  }
  // Grows only if the account has room.
  [[nodiscard]] bool TryResize(std::size_t bytes) {
    if (bytes < bytes_) Resize(bytes);
    return TryGrow(Purpose::kBuffer, bytes);
  }
  // Grows to at least `bytes` for a reply, if Acquire() would grant the difference.
  [[nodiscard]] bool TryReserve(std::size_t bytes) { return TryGrow(Purpose::kReply, bytes); }
  // Moves up to `bytes` into a new charge.
  Charge Split(std::size_t bytes) {
    Charge part(account_);
    part.bytes_ = std::min(bytes, bytes_);
    bytes_ -= part.bytes_;
    return part;
  }
  // Takes over the bytes of `other`, which move to this charge's account if it has another.
  void Merge(Charge other) {
    if (other.account_ != account_) return Resize(bytes_ + other.bytes_);
    bytes_ += std::exchange(other.bytes_, 0);
  }

  std::size_t bytes() const { return bytes_; }
  const std::shared_ptr<Account>& account() const { return account_; }

 private:
  bool TryGrow(Purpose purpose, std::size_t bytes) {
    if (bytes <= bytes_) return true;
    if (account_ != nullptr && !account_->Ask({purpose, bytes - bytes_})) return false;
    Resize(bytes);
    return true;
  }

  std::shared_ptr<Account> account_;
  std::size_t bytes_ = 0;
};

}  // namespace quorate::memory
