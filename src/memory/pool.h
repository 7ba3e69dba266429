// The memory for the requests and replies of all ports.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "client/common/mutex.h"
#include "src/memory/policy.h"
#include "src/memory/size_classes.h"

namespace quorate::memory {

// kSockets is the fixed cost of the native port's connections, which `native_limit` leaves out.
enum class Port : std::uint8_t { kNative, kHttp, kEtcd, kSockets };
inline constexpr std::size_t kPorts = 4;

// Counts the bytes that accounts (account.h) hold. Thread-safe.
class Pool {
 public:
  using Counter = std::atomic<std::size_t>;

  // `native_limit` is a further limit for the native port alone.
  explicit Pool(std::size_t limit, std::size_t native_limit = SIZE_MAX);
  ~Pool();

  std::size_t limit(Port port) const { return port == Port::kNative ? native_limit_ : limit_; }
  std::size_t used() const;
  std::size_t used(Port port) const { return counter(port).load(); }
  // For the functions of policy.h. Other threads may change the counters while it reads them.
  PoolState State(Port port) const;

  // The room that large holders must leave for a waiter with precedence (precedence.h), or 0.
  std::size_t awaited() const { return most_awaited_; }
  // Each thread is an `owner`, and the largest amount counts.
  void SetAwaited(const void* owner, std::size_t bytes);
  // What the waiters of a port keep while they wait (Need::kept_bytes).
  Counter& kept(Port port) { return kept_.at(static_cast<std::size_t>(port)); }

  // The next release of memory calls `wake` once, on the releasing thread and under the pool's
  // lock. It replaces an earlier function of the same `owner`.
  void WakeOnRelease(const void* owner, std::function<void()> wake);
  void CancelWake(const void* owner);

 private:
  friend class Account;

  struct User {
    Counter held{0};
    Counter overhead{0};  // see Account::SetOverhead()
  };

  Counter& counter(Port port) const { return used_[static_cast<std::size_t>(port)]; }
  // All accounts of a user share its counters, which live as long as they do.
  std::shared_ptr<User> CountersOf(std::string_view user);
  // A waiter sets the flag and then reads the counters, and a release does the opposite. All four
  // operations are sequentially consistent, so at least one side sees the other.
  void OnRelease() {
    if (has_wakers_.load()) Wake();
  }
  void Wake();

  const std::size_t limit_;
  const std::size_t native_limit_;
  mutable std::array<Counter, kPorts> used_{};
  std::array<Counter, kPorts> kept_{};
  Counter most_awaited_{0};  // in `awaited_`
  Counter forwarded_{0};     // the part of Port::kNative that gateways hold
  std::atomic<bool> has_wakers_{false};
  Mutex mutex_;
  std::map<const void*, std::size_t> awaited_ QUORATE_GUARDED_BY(mutex_);  // without zeros
  std::map<const void*, std::function<void()>> wakers_ QUORATE_GUARDED_BY(mutex_);
  std::map<std::string, std::weak_ptr<User>, std::less<>> users_ QUORATE_GUARDED_BY(mutex_);
  std::size_t users_after_sweep_ QUORATE_GUARDED_BY(mutex_) = 0;
  SizeClasses holders_;
};

// A node's pools. Keep-alives, health checks and administration may use the reserve when `clients`
// has no room for them.
struct Pools {
  std::shared_ptr<Pool> clients;
  std::shared_ptr<Pool> reserve;
};

}  // namespace quorate::memory
