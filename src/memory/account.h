// Charges memory to a connection and its user, and decides whether they may take more.
//
// The rule is a dynamic threshold, as in the shared buffers of network switches: a holder may grow
// only while it holds less than a multiple of what remains free. The threshold falls as the pool
// fills, so the largest holder reaches it first, and no holder can take everything.
//
// Without users, hundreds of one client's connections can still fill the pool together, until they
// are closed as stalled. Its last quarter is therefore kept for small and modest holders.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "src/memory/pool.h"

namespace quorate::memory {

// With access control, all callers that are not users share one limit. No user can have this name.
inline constexpr std::string_view kUnknownUser = "?";

// The memory of one connection. An account and its charges belong to one thread.
class Account {
 public:
  // A holder of at most this much may use the whole pool. Higher limits would protect larger
  // requests from overload, but fewer holders could then exhaust the pool.
  static constexpr std::size_t kSmallConnectionBytes = 128 << 10;
  static constexpr std::size_t kSmallUserBytes = 1 << 20;
  // A modest holder has at most this much, and at most a twelfth of the pool. Its user has at most
  // twice that.
  static constexpr std::size_t kMaxModestBytes = std::size_t{8} << 20;
  // A connection without a user counts as modest this long after it opened, was last denied memory,
  // or last asked for more than a modest amount.
  static constexpr std::chrono::seconds kProbation{1};
  // The multiples of the free memory that one holder may have. A lone connection thus leaves a
  // third to others, and a lone user a quarter.
  static constexpr std::size_t kConnectionFactor = 2;
  static constexpr std::size_t kUserFactor = 3;

  Account(std::shared_ptr<Pool> pool, Port port) : pool_(std::move(pool)), port_(port) {}
  ~Account() { SetOverhead(0); }
  Account(const Account&) = delete;
  Account& operator=(const Account&) = delete;

  // Moves all charges to this user. The name is empty unless access control is on and identifies
  // the caller, because unrelated clients may otherwise share a name.
  void SetUser(std::string_view user) {
    if (user != user_name_) ChangeUser(user);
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

  // Whether the connection may take `bytes` more for its input, which is rejected otherwise.
  // A reply reserves its memory instead: see Charge::TryReserve() and acquire.h.
  bool HasRoom(std::size_t bytes) const {
    return IsSmall(bytes) ? bytes <= pool_->AvailableToSmall(port_) : HasRoomAboveSmall(bytes);
  }
  // The same for a new request to a gateway that has `in_flight` others.
  bool HasRoomForRequest(std::size_t bytes, std::size_t in_flight) const;
  // The same for memory that stays in use indefinitely, such as that of a watch. A crowd could
  // otherwise occupy the last quarter of the pool for good.
  bool HasRoomToKeep(std::size_t bytes) const;
  // Whether the connection would still be a small or a modest holder with `bytes` more.
  bool IsSmall(std::size_t bytes) const {
    return held_ + bytes <= kSmallConnectionBytes && held_by_user() + bytes <= kSmallUserBytes;
  }
  bool IsModest(std::size_t bytes) const;
  std::size_t modest_limit() const;
  // Makes the waiters of the pool test their conditions again, as a release would.
  void WakeWaiters() const { pool_->OnRelease(); }
  // Records that another limit has denied memory to the connection.
  void StartProbation() const { probation_ends_ = Clock::now() + kProbation; }
  // Memory is scarce, and this connection or its user is above the threshold. The port should
  // take back what it can, from its largest account first, and ask again after each.
  bool MustShrink() const;
  // Memory is scarce, and a stalled connection that holds `bytes` should be closed. Many equal
  // holders stop just below the threshold, and what they leave would never suffice for a reply.
  bool MustNotStall(std::size_t bytes) const;
  // The user is above the threshold, and its connections to all ports alone fill half of the pool.
  bool HasTooManyConnections() const;

  std::size_t held() const { return held_; }
  bool has_waiters() const { return waiters_ > 0; }
  bool has_user() const { return user_ != nullptr; }
  const std::string& user() const { return user_name_; }
  const Pool& pool() const { return *pool_; }
  Port port() const { return port_; }

 private:
  friend class Charge;
  friend class WaitQueue;
  using Clock = std::chrono::steady_clock;

  static constexpr std::size_t kTinyBytes = 16 << 10;  // a holder of this much never has to shrink
  // A large reservation leaves this fraction of the pool free: 200 requests in the smallest pool.
  static constexpr std::size_t kHeadroomDivisor = 32;
  // A modest holder has at most this fraction of the pool, so that it fits into the eighth between
  // Pool::kLargeShare and Pool::kModestShare.
  static constexpr std::size_t kModestDivisor = 12;
  // Connections on probation may use the rest of that eighth, which is this fraction of the pool.
  static constexpr std::size_t kNewcomerDivisor = 24;
  // Holders of similar or smaller size are a crowd once they have this fraction of the pool. It is
  // well above the gateways' own memory, and leaves enough for a waiter with precedence.
  static constexpr std::size_t kCrowdDivisor = 8;
  // Small holders must shrink once less than this fraction of the pool is free. That is the part
  // above Pool::kGatewayShare, which only they can fill.
  static constexpr std::size_t kLastReserveDivisor = 16;
  // In a scarce pool, a stalled transfer may keep this fraction of the free memory. Evicting a
  // smaller one would gain little.
  static constexpr std::size_t kStalledDivisor = 8;
  // The shared counters change in steps, because atomic operations are slow.
  static constexpr std::size_t kStepBytes = 2 << 10;

  void Change(std::size_t released, std::size_t added) {
    held_ = held_ - released + added;
    if (held_ > reported_ || held_ == 0 || reported_ - held_ > 2 * kStepBytes) Report();
  }
  void Report();
  void ChangeUser(std::string_view user);
  std::size_t held_by_user() const { return user_ == nullptr ? 0 : user_->held.load(); }
  std::size_t overhead_of_user() const {
    return user_ == nullptr ? 0 : user_->overhead.load(std::memory_order_relaxed);
  }
  std::size_t total_of_user() const { return held_by_user() + overhead_of_user(); }
  std::size_t CountedForUser() const;
  bool MayReserve(std::size_t bytes) const;
  bool HasRoomAboveSmall(std::size_t bytes) const;
  bool HasRoomAsNewcomer(std::size_t bytes) const;
  bool IsInCrowd(std::size_t bytes) const;
  std::size_t AvailableAboveSmall() const { return pool_->Available(port_, Pool::kModestShare); }
  bool IsBelowThreshold(std::size_t free, std::size_t added = 0) const;

  const std::shared_ptr<Pool> pool_;
  const Port port_;
  std::string user_name_;
  std::shared_ptr<Pool::User> user_;  // null without a user
  std::size_t held_ = 0;
  std::size_t reported_ = 0;  // to the shared counters; at least held_
  std::size_t overhead_ = 0;
  std::size_t waiters_ = 0;  // in Acquire()
  bool is_gateway_ = false;
  mutable Clock::time_point probation_ends_ = Clock::now() + kProbation;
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
    if (bytes > bytes_ && account_ != nullptr && !account_->HasRoom(bytes - bytes_)) return false;
    Resize(bytes);
    return true;
  }
  // Grows to at least `bytes` for a reply, if Acquire() would grant the difference.
  [[nodiscard]] bool TryReserve(std::size_t bytes) {
    if (bytes <= bytes_) return true;
    if (account_ != nullptr && !account_->MayReserve(bytes - bytes_)) return false;
    Resize(bytes);
    return true;
  }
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
  std::shared_ptr<Account> account_;
  std::size_t bytes_ = 0;
};

}  // namespace quorate::memory
