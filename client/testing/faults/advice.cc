#include "client/testing/faults/advice.h"

namespace quorate::testing::internal {
namespace {

std::string SafeRetry(const CallText& call) {
  if (call.is_deduplicated) {
    return "A repeat of this call is executed only once, but a new call is not. Check that every "
           "attempt, also after a timeout, names the operation by the same ID.";
  }
  std::string fix =
      call.is_conditional
          ? "After a repeat, a false condition may mean that the first attempt succeeded. Before "
            "starting over, read a marker that only this transaction writes."
          : "Write a unique marker in the same transaction, on the condition that it is absent.";
  if (call.port == Port::kNative) fix += " Or retry in a session, or with an idempotency key.";
  if (call.port == Port::kHttp) fix += " Or send one Idempotency-Key with every attempt.";
  return fix;
}

std::string Fencing(const CallText& call) {
  if (call.is_conditional) {
    return "The condition may be true for a former holder, or its failure may be ignored. Check "
           "that it identifies the current holder, and acquire the lock again if it fails.";
  }
  const bool may_use_session = call.port == Port::kNative && !call.is_deduplicated;
  return std::string("When a lease has ended, stop relying on its keys, and acquire them again. ") +
         "Make each write under a lock conditional on the revision of the lock's key" +
         (may_use_session ? ", or send it through the lock's session." : ".");
}

std::string FreshRead(const CallText& call) {
  if (call.port == Port::kEtcd) return "Use a linearizable read where the latest value matters.";
  return "Use a strong or strong-local read where the latest value matters, or read with the token "
         "of the write that was missed.";
}

std::string AgainstRaces(const CallText& call) {
  if (call.is_conditional) return "Extend the condition to every key that the decision rests on.";
  return "Expect changes between any two calls. Make a write conditional on what was read, read "
         "related keys at one revision, and start a watch from the revision of its list.";
}

}  // namespace

std::string FixFor(FaultKind kind, const CallText& call) {
  switch (kind) {
    case FaultKind::kStale:
      return FreshRead(call);
    case FaultKind::kLostReply:
      return SafeRetry(call);
    case FaultKind::kLate:
      return "A read cannot prove that a write has failed. " + SafeRetry(call);
    case FaultKind::kOutage:
      return "The outcome is still unknown when the retries run out. " + SafeRetry(call);
    case FaultKind::kPause:
    case FaultKind::kRevoked:
      return Fencing(call);
    case FaultKind::kLostRequest:
      return "Treat an unknown outcome as neither success nor failure, and retry safely until it "
             "is known.";
    case FaultKind::kDelayedWatch:
      return "Wait until the watch has reached the index of the write, or read the key.";
    case FaultKind::kBrokenWatch:
      return "Resume from the last position that was received, and not from the present.";
    case FaultKind::kSlow:
      return AgainstRaces(call);
    case FaultKind::kFailedRead:
      return "Retry the call or report its error. A failed read does not mean that a key is "
             "absent.";
    case FaultKind::kBrokenTwice:
      return "Advance the position with delivered changes, and not when a resumed watch starts.";
    case FaultKind::kCompacted:
      return "List the range again, replace the cached keys, and watch from that list's revision.";
    case FaultKind::kCrash:
      return "Make related writes in one transaction, or order them so that a restart can finish.";
  }
  return "";
}

}  // namespace quorate::testing::internal
