// Gives each active user an equal share of this node's request queue, so that a user with thousands
// of requests in flight cannot delay the others.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "client/common/validation.h"
#include "client/proto/wire.pb.h"
#include "raft/types.h"
#include "src/server/protocol/request.h"

namespace quorate::server {

// For the event loop's thread. It must outlive its reservations.
class FairShare {
 public:
  // No request is rejected while the whole queue is smaller than kQueueBytes. A request counts as
  // its size plus kRequestBytes. It stays for a whole commit, so the queue must hold a burst.
  static constexpr std::size_t kQueueBytes = 16 << 20;
  static constexpr std::size_t kRequestBytes = 1 << 10;

  // Counts a request as queued until it is destroyed.
  struct Reservation {
    ScopedCount user;
    ScopedCount total;
  };

  // Decides whether a request may be queued. Call it for every request, with a monotonic `now`. A
  // user is never rejected if it has nothing queued, or if no other user was active in the current
  // or the previous second. The error is OVERLOADED.
  Validation<wire::Error> Admit(const std::string& user, raft::Time now);
  Reservation Reserve(const std::string& user, std::size_t bytes);

 private:
  struct User {
    std::size_t queued = 0;
    std::optional<std::int64_t> last_active_second;
  };

  std::map<std::string, User> users_;
  std::size_t queued_ = 0;
  std::int64_t second_ = 0;
  std::size_t active_users_ = 0;  // seen in the current second
  std::size_t idle_users_ = 0;    // seen in the previous second, but not since
};

}  // namespace quorate::server
