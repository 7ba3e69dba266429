// Finds the holders of locks and leases, and their waiters, and lets their leases end.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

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
  bool is_waiter = false;                  // its key is in the queue of a lock

  bool IsRenewedBy(const WriteCall& write) const;
  bool MayBeRevoked() const;
};

// Thread-safe.
class Holders {
 public:
  // `cluster` must bypass the relays, and outlive this object.
  explicit Holders(Client& cluster) : cluster_(cluster) {}

  void OnWrite(const WriteCall& write, const WriteOutcome& outcome);
  // A few holders with different leases: the latest first, and waiters last.
  std::vector<Holder> FindLatest();
  // Those whose lease may end before this write arrives. A relay cannot tell which of them sent it.
  std::vector<Holder> FindFor(const WriteCall& write);
  bool TakesOrReleases(const WriteCall& write);
  // Returns when the lease has ended, or `sleep` returns false. The caller holds the renewals.
  void AwaitExpiry(const Holder& holder, const std::function<bool()>& sleep);
  void Revoke(const Holder& holder);

 private:
  struct Claim {
    std::string key;
    std::uint64_t index = 0;
    std::uint64_t session = 0;
  };

  std::vector<Holder> Find(const Claim& claim);
  std::vector<Holder> FindOfLease(std::uint64_t lease);
  std::vector<Holder> QueueOf(const Holder& member);
  bool HasEnded(const Holder& holder);

  Client& cluster_;
  std::mutex mutex_;
  std::deque<Claim> claims_;     // the latest first
  std::optional<Claim> waiter_;  // the latest one of a native lock
  std::map<std::uint64_t, std::chrono::microseconds> session_ttls_;
};

}  // namespace quorate::testing::internal
