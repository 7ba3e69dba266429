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
#include "client/testing/faults/holder.h"
#include "client/testing/faults/holdings.h"
#include "quorate/client.h"

namespace quorate::testing::internal {

// Thread-safe.
class Holders {
 public:
  // `cluster` must bypass the relays, and outlive this object.
  explicit Holders(Client& cluster) : cluster_(cluster) {}

  void OnWrite(const WriteCall& write, const WriteOutcome& outcome);
  // A few holders with different leases: the latest first, and waiters last.
  std::vector<Holder> FindLatest();
  // Those whose lease may end before this write arrives, whoever has sent it.
  std::vector<Holder> FindFor(const WriteCall& write);
  // Those that have taken their keys on the connection or in the session of this write.
  std::vector<Holder> FindSenderOf(const WriteCall& write);
  bool TakesOrReleases(const WriteCall& write);
  // Returns when the lease has ended, or `sleep` returns false. The caller holds the renewals.
  void AwaitExpiry(const Holder& holder, const std::function<bool()>& sleep);
  void Revoke(const Holder& holder);
  std::vector<Holding> ListHoldings() const;

 private:
  struct Claim {
    std::string key;
    std::uint64_t index = 0;
    std::uint64_t session = 0;
    std::string connection{};
    std::uint64_t lease = 0;  // once it has been looked up
  };

  std::optional<Holder> LookUp(const Claim& claim);
  bool AddTimeOfLease(Holder& holder);
  std::vector<Holder> Find(const Claim& claim);
  void Observe(const std::vector<Holder>& found);
  std::vector<Holder> FindOfLease(std::uint64_t lease);
  std::vector<Holder> QueueOf(const Holder& member);
  bool HasEnded(const Holder& holder);

  Client& cluster_;
  mutable std::mutex mutex_;
  std::deque<Claim> claims_;      // a few, with the latest first
  std::deque<Claim> all_claims_;  // likewise, but many
  Holdings holdings_;
  std::optional<Claim> waiter_;  // the latest one of a native lock
  std::map<std::uint64_t, std::chrono::microseconds> session_ttls_;
};

}  // namespace quorate::testing::internal
