// Finds the holder of a lock or a lease, and lets that end as if the holder had been paused.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "client/testing/faults/calls.h"
#include "quorate/client.h"

namespace quorate::testing::internal {

// A key with a session, a lease, or else a TTL.
struct Holder {
  std::string key;
  std::uint64_t create_revision = 0;
  std::uint64_t session = 0;
  std::uint64_t lease = 0;
  std::chrono::microseconds time_left{0};  // at most

  bool IsRenewedBy(const WriteCall& write) const;
};

// Thread-safe.
class Holders {
 public:
  // A pause lasts for the real TTL up to this. A longer TTL is cut short, but only for a lock that
  // somebody else wants, because a program may rely on the time of other keys.
  static constexpr std::chrono::seconds kMaxRealPause{3};

  // `cluster` must bypass the relays, and outlive this object.
  explicit Holders(Client& cluster) : cluster_(cluster) {}

  void OnWrite(const WriteCall& write, const WriteOutcome& outcome);
  // Returns a holder that may be paused while it sends this write.
  std::optional<Holder> FindFor(const WriteCall& write);
  // Returns when the key is gone, or when `sleep` returns false. The caller holds the renewals.
  void End(const Holder& holder, const std::function<bool(Clock::duration)>& sleep);

 private:
  struct Claim {
    std::string key;
    std::uint64_t index = 0;
    std::uint64_t session = 0;
  };

  std::optional<Holder> Find(const Claim& claim, bool& contended);

  Client& cluster_;
  std::mutex mutex_;
  std::deque<Claim> claims_;  // the latest first
  std::set<std::string> contended_;
  std::map<std::uint64_t, std::chrono::microseconds> session_ttls_;
};

}  // namespace quorate::testing::internal
