// Lets a client continue after its cluster was restored from a backup.
//
// A node answers DIVERGED to a token of another incarnation, but that node may itself be left over
// from before a restore. The read is therefore repeated as a strong read without the token. Its
// certificate names the incarnation that has a quorum, and its answer satisfies every level.
//
// The cluster from before the restore may have a quorum too. The client never recovers to an
// incarnation that it has left, or whose indexes show that it is an earlier one.
#pragma once

#include <cstdint>

#include "client/call/call.h"
#include "client/call/call_reporter.h"
#include "client/common/validation.h"
#include "client/types/errors.h"
#include "client/types/seen.h"

namespace quorate::internal {

// Used on the client's loop. All references must outlive it.
class RestoreRecovery {
 public:
  RestoreRecovery(const Options& options, Seen& seen, const CallReporter& reporter)
      : options_(options), seen_(seen), reporter_(reporter) {}

  // Returns true if it has changed a rejected read, which must then be sent again.
  bool StartCheck(Call& call, const Error& refusal) const;
  // For the answer to a read with session guarantees. Only the first read that finds a new
  // incarnation fails for good.
  Validation<ErrorPtr> ValidateAnswer(const Call& call, const Token& position);

 private:
  const Options& options_;
  Seen& seen_;
  const CallReporter& reporter_;
};

}  // namespace quorate::internal
