// A lease has an id and a TTL. Its keys are deleted when it expires or is revoked. Unlike a
// session, any number of clients can share it. See docs/concepts/leases.md.
//
//   const auto lease = client.GrantLease(10s);
//   if (!lease) return Fail(lease.error());
//   client.Put("services/web-1", "10.0.0.7:80", {.lease = lease->id});
//   const auto keeper = client.KeepLeaseAlive(lease->id);
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "quorate/callback.h"
#include "quorate/read.h"
#include "quorate/write.h"

namespace quorate {

// The reply to GrantLease(), KeepLease() and RevokeLease().
struct LeaseReply {
  std::uint64_t id = 0;
  std::chrono::milliseconds ttl{0};  // grant and keep-alive
  std::uint64_t deleted = 0;         // revoke: the keys that were deleted at this revision
  WriteReply write{};
};

struct LeaseInfo {
  std::uint64_t id = 0;
  std::chrono::milliseconds ttl{0};  // as granted
  std::chrono::milliseconds remaining{0};
  std::string owner{};  // the user who granted it, if any
};

// The reply to ReadLease() and ListLeaseKeys().
struct LeaseDetails : ReadReply {
  LeaseInfo lease{};
  std::vector<std::string> keys{};  // ListLeaseKeys(): attached keys that the user may read
  std::string next{};               // if not empty, continue with this as `after`
};

// The reply to ListLeases(). A page may be empty even if more follow.
struct LeasePage : ReadReply {
  std::vector<LeaseInfo> leases{};  // in the order of their ids
  std::uint64_t next = 0;           // if not 0, continue with this as `after`
};

struct LeaseKeeperOptions {
  // Called on the client's loop, at most once, when the lease has ended or could not be renewed for
  // a whole TTL. It is not called after Stop(), or because the client was closed.
  Callback<void(const Error& reason)> on_lost{};
  std::chrono::milliseconds timeout{0};  // of the first keep-alive; 0: Options::timeout

  LeaseKeeperOptions& OnLost(Callback<void(const Error&)> value) {
    return on_lost = std::move(value), *this;
  }
  LeaseKeeperOptions& Timeout(std::chrono::milliseconds value) { return timeout = value, *this; }
};

// Renews a lease three times per TTL, until Stop() is called or the last copy or the client is
// destroyed. That does not revoke the lease, which other clients may still use. Thread-safe.
//
// No on_lost begins afterwards. Outside callbacks, Stop() and the last copy's destructor wait up to
// a second for one that is running.
class LeaseKeeper {
 public:
  LeaseKeeper() = default;  // keeps no lease

  std::uint64_t id() const;
  // True if the lease has ended or may have expired.
  bool lost() const;
  // The token is stopped when the lease is lost, no later than on_lost, and when the renewals end
  // for any other reason. Session::stop_token() describes its use.
  std::stop_token stop_token() const;
  // Ends the renewals for all copies.
  void Stop() const;
  // Like Stop(), but the wait has no limit.
  void StopAndWait() const;

  struct State;
  explicit LeaseKeeper(std::shared_ptr<State> state) : state_(std::move(state)) {}

 private:
  std::shared_ptr<State> state_;
};

}  // namespace quorate
