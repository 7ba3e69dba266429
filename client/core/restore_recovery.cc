#include "client/core/restore_recovery.h"

#include <string>
#include <utility>

#include "client/common/situation.h"

namespace quorate::internal {

bool RestoreRecovery::StartCheck(Call& call, const Error& refusal) const {
  ReadProgress& read = call.read;
  if (refusal.code != ErrorCode::kDiverged || !options_.recover_after_restore ||
      !read.implicit_token || seen_.HasUnconfirmedToken()) {
    return false;
  }
  read.level = kStrong;
  read.implicit_token = false;
  read.checks_restore = true;
  return true;
}

Validation<ErrorPtr> RestoreRecovery::ValidateAnswer(const Call& call, const Token& position) {
  const Token before = call.read.seen();
  if (seen_.IsSuperseded(position)) {
    return Rejected(MakeError(
        ErrorCode::kNotCaughtUp, ErrorClass::kNotExecuted,
        "the node answered at index " + std::to_string(position.index) +
            " of a cluster that is older than one that this client has used. Stop the cluster from "
            "before the restore, or call Forget() to return to it",
        position.index, before.index));
  }
  if (!call.read.checks_restore) return {};
  if (SameHistory(before, position) && position.index >= before.index) return {};
  if (!seen_.Replace(before, position)) return {};
  Error error = MakeError(ErrorCode::kDiverged, ErrorClass::kFinal,
                          "the cluster was restored from a backup, so earlier writes may be lost. "
                          "Discard stored tokens, revisions and sessions. Further reads show the "
                          "restored data",
                          position.incarnation, before.incarnation);
  QUORATE_CLIENT_SITUATION("client-restore-found");
  reporter_.OnRestore(error);
  return Rejected(std::move(error));
}

}  // namespace quorate::internal
