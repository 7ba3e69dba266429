#include "client/testing/faults/hints.h"
#include "client/testing/faults/notation.h"

namespace quorate::testing::internal {
namespace {

// The next attempt of the same write that the node has executed or recognized.
const CallRecord* FindRepeat(const Evidence& evidence) {
  return evidence.Next(evidence.call(), [&](const CallRecord& one) {
    return one.Repeats(evidence.call()) && one.answer.status != Answer::Status::kNone &&
           one.answer.status != Answer::Status::kError;
  });
}

// Several clients may send equal writes. A connection that did so before the fault is another
// one's.
bool IsRetry(const Evidence& evidence, const CallRecord& repeat) {
  const CallRecord& write = evidence.call();
  const auto is_routine = [&](const CallRecord& one) {
    return ShareConnection(one, repeat) && one.Repeats(write);
  };
  return ShareConnection(write, repeat) || evidence.Previous(write, is_routine) == nullptr;
}

// `on_etcd` is for the port that cannot deduplicate.
std::string SafeRetry(const CallRecord& write, const char* on_etcd) {
  if (write.text.port == Port::kEtcd) return on_etcd;
  if (write.facts().is_deduplicated)
    return "give all attempts the same idempotency key, not a new ID each.";
  return write.text.port == Port::kHttp ? "send one Idempotency-Key with all attempts."
                                        : "send one idempotency key with all attempts.";
}

constexpr const char* kWriteMarker =
    "write a marker for the operation in the same transaction, on the condition that it is absent.";

// A read of a key that the write sets but does not compare tells whose write succeeded.
bool ChecksMarker(const Evidence& evidence, const CallRecord& repeat) {
  const CallRecord* const next = evidence.Next(repeat, [](const CallRecord& one) {
    return !one.is_minor && one.kind != CallKind::kWatchMessage;
  });
  return next != nullptr && next->HasRead(repeat.facts().written) &&
         next->facts().read.Avoids(repeat.facts().compared);
}

// The condition tests an additional key that no other call uses, so it is meant to stop a repeat.
bool IsGuardedByMarker(const Evidence& evidence) {
  const RequestFacts& facts = evidence.call().facts();
  const auto uses_key = [&](const CallRecord& one) {
    return !one.Repeats(evidence.call()) &&
           (one.HasRead(facts.compared) || one.facts().written.Meets(facts.compared));
  };
  return facts.written.ranges().size() > facts.compared.ranges().size() &&
         evidence.First(uses_key) == nullptr;
}

}  // namespace

std::string HintAtOverwrite(Evidence& evidence) {
  const CallRecord& write = evidence.call();
  const RequestFacts& facts = write.facts();
  if (!write.answer.ok() || facts.accumulates || !facts.compared.Avoids(facts.written)) return "";
  const CallRecord* newer = nullptr;
  for (const CallRecord& one : evidence.After(write)) {
    if (one.HasWritten(facts.written) && !one.Repeats(write) &&
        one.answer.index < write.answer.index)
      newer = &one;
  }
  if (newer == nullptr) return "";
  return evidence.Cite(write) + " overwrote the newer write " + evidence.Cite(*newer) +
         ". Make it conditional on the key's revision or value, so that a delayed attempt fails.";
}

std::string HintAtPrematureRead(Evidence& evidence) {
  const CallRecord& write = evidence.call();
  const CallRecord* const read = evidence.Next(write, [&](const CallRecord& one) {
    return one.HasRead(write.facts().written) || one.Repeats(write);
  });
  if (!write.answer.ok() || read == nullptr || read->kind != CallKind::kRead ||
      read->answer.index >= write.answer.index)
    return "";
  const CallRecord* const repeat = FindRepeat(evidence);
  if (repeat != nullptr && !repeat->answer.ok()) return "";
  if (!ShareConnection(*read, write) && (repeat == nullptr || !ShareConnection(*read, *repeat)))
    return "";
  const bool is_safe = write.facts().is_deduplicated || !write.facts().compared.IsEmpty();
  return "The read " + evidence.Cite(*read) + " did not show " + evidence.Cite(write) +
         ", which took effect afterwards. A read cannot prove that a write has failed: " +
         (is_safe && repeat == nullptr ? "repeat the write until it is answered."
                                       : SafeRetry(write, kWriteMarker));
}

std::string HintAtDoubleExecution(Evidence& evidence) {
  const CallRecord& write = evidence.call();
  const CallRecord* const repeat = FindRepeat(evidence);
  if (!write.HasWritten(write.facts().written) || repeat == nullptr || !repeat->answer.ok() ||
      !IsRetry(evidence, *repeat))
    return "";
  return evidence.Cite(*repeat) + " is the same write as " + evidence.Cite(write) +
         ", and both were executed. If it must run only once, " + SafeRetry(write, kWriteMarker);
}

// A restarted program repeats many writes without harm.
std::string HintAtDoubleCount(Evidence& evidence) {
  return evidence.call().facts().accumulates ? HintAtDoubleExecution(evidence) : "";
}

std::string HintAtSelfConflict(Evidence& evidence) {
  const CallRecord& write = evidence.call();
  const CallRecord* const repeat = FindRepeat(evidence);
  if (!write.HasWritten(write.facts().compared) || repeat == nullptr ||
      repeat->answer.status != Answer::Status::kConditionFalse || ChecksMarker(evidence, *repeat) ||
      IsGuardedByMarker(evidence) || !IsRetry(evidence, *repeat)) {
    return "";
  }
  return evidence.Cite(*repeat) + " repeats " + evidence.Cite(write) +
         ", whose success had made the condition false. If the program takes that for a "
         "conflict, " +
         SafeRetry(write, "it should first read a marker that only this transaction writes.");
}

std::string HintAtUnsettledWrite(Evidence& evidence) {
  const CallRecord& write = evidence.call();
  // With an idempotency key, a rejection leaves the outcome unknown.
  const bool is_settled = write.error == ImitatedError::kNoLeader && !write.facts().is_deduplicated;
  if (write.is_minor || is_settled || FindRepeat(evidence) != nullptr) return "";
  const CallRecord* const next = evidence.Next(write, [&](const CallRecord& one) {
    return one.IsOwnWrite() && ShareConnection(one, write);
  });
  if (next == nullptr) return "";
  if (write.answer.ok() && next->site == write.site && next->answer.ok()) {
    return evidence.Cite(write) + " took effect, and " + evidence.Cite(*next) +
           " is a different write of the same key. If that starts the operation over, it is "
           "applied twice.";
  }
  const CallRecord* const read = evidence.Next(
      write, [&](const CallRecord& one) { return one.HasRead(write.facts().written); });
  if (read != nullptr && read < next) return "";
  return "The program continued with " + evidence.Cite(*next) +
         " without learning the outcome of " + evidence.Cite(write) +
         ". Treat an unknown outcome as neither success nor failure.";
}

std::string HintAtRace(Evidence& evidence) {
  constexpr int kRecentReads = 4;  // An older read is unlikely to have led to the write.
  const CallRecord& write = evidence.call();
  if (!write.IsOwnWrite() || !write.answer.ok()) return "";
  const CallRecord* read = &write;
  for (int count = 0; count < kRecentReads; ++count) {
    read = evidence.Previous(*read,
                             [](const CallRecord& one) { return one.HasRead(one.facts().read); });
    if (read == nullptr) break;
    const auto changed_by = [read](const CallRecord& one) {
      return one.facts().written.Intersection(read->facts().read);
    };
    const CallRecord* const rival = evidence.Next(write, [&](const CallRecord& one) {
      return one.HasWritten(read->facts().read) && one.answer.index < write.answer.index &&
             changed_by(one).Avoids(write.facts().compared);
    });
    if (rival == nullptr) continue;
    const bool is_writers_read =
        ShareConnection(*read, write) ||
        (read->facts().read.Meets(write.facts().written) && evidence.MayShareClient(*read, write));
    if (!is_writers_read) continue;
    return evidence.Cite(*rival) + " changed " + ShowRange(changed_by(*rival).ranges().front()) +
           " between the read " + evidence.Cite(*read) + " and the write " + evidence.Cite(write) +
           ", which has no condition on it. If the write depends on that read, add one.";
  }
  return "";
}

std::string HintAtMissingFence(Evidence& evidence) {
  const CallRecord& write = evidence.call();
  const KeySet lock = KeysIn(RangeOfKey(write.ended_key));
  if (!write.IsOwnWrite() || !write.answer.ok() || write.claims_keys ||
      !write.facts().compared.Avoids(lock))
    return "";
  // A pause also holds the writes of clients that have nothing to do with the lock.
  const CallRecord* const claim =
      evidence.Previous(write, [](const CallRecord& one) { return one.claims_keys; });
  const CallRecord* const rival = evidence.Next(write, [&](const CallRecord& one) {
    return one.HasWritten(write.facts().written) && one.answer.index < write.answer.index;
  });
  const bool is_holders = write.stops_sender || claim == nullptr || ShareConnection(*claim, write);
  if (!is_holders && rival == nullptr) return "";
  return evidence.Cite(write) + " took effect after " + ShowKey(write.ended_key) +
         " had ended, and has no condition on that key. If the key protects this write, compare "
         "its "
         "revision in the same transaction.";
}

std::string HintAtIgnoredExpiry(Evidence& evidence) {
  const CallRecord* const notice = evidence.First([&](const CallRecord& one) {
    const bool only_revokes = one.is_minor && one.text.is_notable;
    return &one >= &evidence.call() && one.answer.status == Answer::Status::kLeaseEnded &&
           !one.is_lost && !only_revokes;
  });
  const auto claims_again = [](const CallRecord& one) {
    return one.claims_keys && one.answer.status != Answer::Status::kLeaseEnded;
  };
  if (notice == nullptr || evidence.Next(*notice, claims_again) != nullptr) return "";
  return "The reply to " + evidence.Cite(*notice) +
         " reported that the lease or session had ended, and no later "
         "call attaches a key to a new one. Check that the program acts on this reply.";
}

}  // namespace quorate::testing::internal
