#include "client/recipes/lock_shares.h"

#include <utility>

#include "client/call/session.h"
#include "client/operations/make_call.h"
#include "client/operations/range_transaction.h"
#include "client/recipes/lock_keys.h"

namespace quorate::internal {

namespace {

// A holder that has lost its lock still removes the proclaimed value, if that is its own or belongs
// to no leader.
std::string EncodeRelease(const std::string& lock, const SessionShare& share) {
  if (share.fencing_token == 0) return {};
  RangeTransaction release;
  release.When(RangeCompare::Revision(lock, Relation::kEqual, share.fencing_token))
      .Then(Change::Delete(lock));
  if (share.has_proclaimed) {
    const Change delete_value = Change::Delete(ProclaimedValueKey(lock));
    RangeTransaction if_own;
    if_own.When(RangeCompare::Revision(delete_value.key, Relation::kEqual, share.proclaimed_at))
        .Then(delete_value);
    RangeTransaction if_vacant;
    if_vacant.When(RangeCompare::Missing(lock))
        .Then(delete_value)
        .Otherwise(NestedTransaction(std::move(if_own)));
    release.Then(delete_value).Otherwise(NestedTransaction(std::move(if_vacant)));
  }
  return EncodeRangeTransaction(release).value_or("");
}

}  // namespace

// An ordered session rejects all later writes after one with an unknown outcome, so it could not
// tell whether an acquisition has succeeded.
Validation<ErrorPtr> ValidateShareable(const Session& session) {
  const SessionState* const state = StateOf(session).get();
  if (state == nullptr || state->guarded) {
    return Invalid("a lock cannot use the session of another lock: pass one from OpenSession()");
  }
  if (state->options.ordered) {
    return Invalid("a lock cannot use an ordered session: open one without `ordered`");
  }
  return {};
}

Session ShareForHolder(const Session& session, std::string lock, Callback<void()> on_lost) {
  auto release = [lock = std::move(lock)](const SessionShare& share) {
    return EncodeRelease(lock, share);
  };
  return ShareSession(session, std::move(release), std::move(on_lost));
}

Session ShareForWaiter(const Session& session, const LockQueue& queue) {
  std::string command = EncodeRangeTransaction(ToRangeTransaction(queue.Remove())).value_or("");
  return ShareSession(session, [command = std::move(command)](const SessionShare& share) {
    return share.has_written ? command : std::string();
  });
}

}  // namespace quorate::internal
