// Per-user rate limits and quotas at this node, so that one application cannot starve the others.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "client/common/validation.h"
#include "client/proto/wire.pb.h"
#include "raft/types.h"
#include "src/server/protocol/request.h"

namespace quorate::server {

// For the event loop's thread. Each error is OVERLOADED, and names the exceeded limit.
class Quotas {
 public:
  static bool HasRateLimit(const wire::User& user) {
    return user.requests_per_second() != 0 || user.bytes_per_second() != 0;
  }

  // Counts a request. A request of 0 bytes is exempt from the byte limit.
  Validation<wire::Error> AdmitRequest(const wire::User& user, std::size_t bytes, raft::Time now);
  // Counts bytes that a write turned out to touch. They delay the user by at most one second, so a
  // transaction of any size still succeeds when it is retried.
  void Charge(const wire::User& user, std::uint64_t bytes, raft::Time now);
  // Counts a client until ReleaseClient(). Clients that come through a member's HTTP gateway do not
  // count as connections of the user, but their watches count.
  Validation<wire::Error> AdmitClient(const wire::User& user, const Client& client);
  void ReleaseClient(const Client& client);
  // Succeeds if the user's clients together may hold one more watch.
  Validation<wire::Error> ValidateWatchQuota(const wire::User& user) const;

 private:
  struct Usage {
    // Token buckets that hold at most one second's allowance.
    double requests = 0;
    double bytes = 0;  // negative after a request that was larger than the remainder
    raft::Time refilled_at{0};
    std::set<const Client*> clients;
  };

  Usage& Refill(const wire::User& user, raft::Time now);

  std::map<std::string, Usage> users_;
};

}  // namespace quorate::server
