// Authorizes requests and enforces per-user limits, based on the users and roles in the replicated
// state (storage/state/access/access_control.h). Until access control is enforced, every client
// may do everything, except that one with Client::needs_access_control may do nothing.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/validation.h"
#include "client/proto/wire.pb.h"
#include "src/server/auth/fair_share.h"
#include "src/server/auth/pending_access.h"
#include "src/server/auth/quotas.h"
#include "src/server/protocol/request.h"
#include "storage/state/access/access_control.h"

namespace quorate::server {

class Replica;

// Returns null if `access` is null or has no user with this name.
const wire::User* FindUser(const storage::AccessPolicy* access, std::string_view name);

// For the event loop's thread. `replica` must outlive it.
class Authorizer {
 public:
  Authorizer(const Replica& replica, PendingAccess pending);

  // Call it after each pass of the replica.
  void OnPass();
  // Whether the applied permissions of this user may be outdated: the log holds a change to them,
  // or the node has not received the cluster's state yet. Outdated permissions must not be used.
  bool IsStale(std::string_view user) const;
  bool IsAnyStale() const { return !pending_.empty() || LacksState(); }
  // The retryable error for a client whose permissions this node cannot establish.
  wire::Error StalePermissionsError() const;
  // Whether users may exist when a command that enters the log now is executed.
  bool MayHaveUsers() const;
  bool is_leader() const;

  // Returns null if access control is not enforced.
  std::shared_ptr<const storage::AccessPolicy> enforced_access() const;
  // The policy that decides this client's requests, or null if it may do everything. While access
  // control is off, a client that needs it gets a policy without users.
  std::shared_ptr<const storage::AccessPolicy> AccessFor(const Client& client) const;

  // Checks the permission for this type of request, and counts the request against the user's
  // limits. The caller still has to check the permissions for its keys. `access` is the result of
  // AccessFor(). The errors are DENIED, OVERLOADED and NOT_CAUGHT_UP.
  Validation<wire::Error> Authorize(const Request& request, const storage::AccessPolicy* access);
  // Repeats the permission check, without the limits, for a request that has waited and is about to
  // take effect.
  Validation<wire::Error> Reauthorize(const Request& request) const;
  // Counts bytes that a write read or rewrote against the user's rate limit.
  void Charge(const std::string& user, std::uint64_t bytes);
  // Counts an admitted request that has to wait against its user's fair share.
  FairShare::Reservation ReserveShare(const Request& request);
  // Counts a new connection against its user's limit until ReleaseClient().
  Validation<wire::Error> AdmitClient(Client& client);
  void ReleaseClient(Client& client) { quotas_.ReleaseClient(client); }
  // Succeeds if the client's user may hold one more watch.
  Validation<wire::Error> ValidateWatchQuota(Client& client);

  // Whether the user exists and has no rate limit, so that its reads need not be counted. Any
  // thread.
  static bool IsUnmeteredUser(const storage::AccessPolicy& access, std::string_view user);
  // Whether the password with which the client authenticated has since been changed or removed.
  static bool HasOutdatedPassword(const Client& client, const storage::AccessPolicy& access);
  static wire::Error DeniedError(const Request& request, const storage::AccessPolicy& access);
  // Returns the changes of users and roles since the previous call, so that they can be logged.
  std::vector<storage::AccessPolicy::Change> TakeUnloggedChanges();

 private:
  bool LacksState() const;
  Validation<wire::Error> ValidatePermission(const Request& request,
                                             const storage::AccessPolicy* access) const;

  const Replica& replica_;
  PendingAccess pending_;
  const bool joining_;  // at startup, the log did not contain this node's admission
  Quotas quotas_;
  FairShare shares_;
  raft::Index logged_index_ = 0;  // of the last change that TakeUnloggedChanges() returned
};

}  // namespace quorate::server
