#include "client/testing/faults/explanation.h"

#include <algorithm>
#include <tuple>
#include <vector>

#include "client/common/quantity.h"
#include "client/testing/faults/hints.h"
#include "client/testing/faults/notation.h"
#include "client/testing/faults/shapes.h"

namespace quorate::testing::internal {
namespace {

std::string DescribeDelay(const CallRecord& call, Clock::duration time) {
  const bool is_overdue = call.timeout.count() > 0 && time > call.timeout;
  return "for " + FormatDuration(std::chrono::ceil<std::chrono::milliseconds>(time)) +
         FlagText(", past its deadline", is_overdue);
}

std::string LengthOfHold(const CallRecord& call) {
  if (!call.released_at) return "until the program had ended";
  return DescribeDelay(call, *call.released_at - call.at);
}

// The successful writes come first, above all those of the held call's keys and of its lock.
std::vector<const CallRecord*> FindOvertakers(const Evidence& evidence) {
  const CallRecord& call = evidence.call();
  std::vector<const CallRecord*> calls;
  for (const CallRecord& one : evidence.After(call)) {
    const bool is_ahead =
        one.released_at && (!call.released_at || one.released_at < call.released_at);
    if (is_ahead && !one.is_minor && one.answer.status != Answer::Status::kNone)
      calls.push_back(&one);
  }
  const KeySet lock = KeysIn(RangeOfKey(call.ended_key));
  const auto relevance = [&](const CallRecord* one) {
    return std::tuple(one->HasWritten(call.facts().written) || one->HasWritten(call.facts().read),
                      one->HasWritten(lock), one->IsOwnWrite() && one->answer.ok());
  };
  std::ranges::stable_sort(calls, std::greater(), relevance);
  return calls;
}

std::string DescribeHold(Evidence& evidence) {
  constexpr std::size_t kMaxCited = 4;  // each of them adds a line to the trace
  std::vector<const CallRecord*> calls = FindOvertakers(evidence);
  const std::size_t count = calls.size();
  calls.resize(std::min(count, kMaxCited));
  std::ranges::sort(calls);
  std::string names =
      ShowEach(calls, [&](const CallRecord* one) { return evidence.Cite(*one); }).Text();
  if (count > kMaxCited) names += " and " + std::to_string(count - kMaxCited) + " more";
  return " was held " + LengthOfHold(evidence.call()) +
         (count == 0 ? "." : ", while " + names + " went ahead.");
}

std::string WhatTheNodeDid(const CallRecord& call, const std::string& name) {
  if (call.answer.status == Answer::Status::kNone) return "The node did not answer " + name;
  return call.answer.ok() ? "The node executed " + name + AtIndex(call.answer.index)
                          : "The node answered " + name;
}

// The start of an outage.
std::string DescribeLoss(const CallRecord& call, const std::string& name) {
  return MishapOf(call).drops ? name + " never reached the node"
                              : WhatTheNodeDid(call, name) + ". The reply was lost";
}

std::string EffectOfHardShape(FaultKind kind, const CallRecord& call, const std::string& name) {
  using enum FaultKind;
  const std::string for_long = " for " + FormatDuration(kLongDelay);
  switch (kind) {
    case kStaleBack:
      return name +
             " read an older state than an earlier read had returned, as did later weak reads" +
             for_long + " where they could.";
    case kStaleLong:
      return "From " + name + " on, weak reads returned the oldest permitted state" + for_long +
             ".";
    case kFailedReadError:
    case kLostRequestError:
      return name + " was answered with an error, and not executed.";
    case kLostReplyError:
      return WhatTheNodeDid(call, name) + ", but the program received a timeout error.";
    case kBrokenWatchCut:
      return "The connection broke after the first event of " + name + ".";
    case kFailedReadCut:
      return "The connection broke before the program had received " +
             FlagText("all of ", call.is_cut) + name + ".";
    case kCrashBefore:
      return "The program was killed and started again, and " + name + " never reached the node.";
    case kWorkerCrash:
      return WhatTheNodeDid(call, name) +
             ". Its worker was killed before the reply, and the others continued.";
    case kWorkerCrashBefore:
      return "The worker that sent " + name + " was killed, and the write never reached the node.";
    case kCompactedRead:
      return "The history was compacted just before " + name + ".";
    case kLateExpiry:
      return "After " + name + ", the cluster clock stood still between writes" + for_long +
             ", which delayed all expiry.";
    case kSlowReply:
    case kSlowLongReply:
      return WhatTheNodeDid(call, name) + ", and the reply was held " +
             DescribeDelay(call, MishapOf(call).reply_delay) + ".";
    case kOutageBefore:
      return DescribeLoss(call, name) + ", and all calls then failed" + for_long + ".";
    case kOutageNoLeader:
      return DescribeLoss(call, name) + ", and all calls were then rejected" + for_long + ".";
    default:
      return "";
  }
}

std::string EffectOf(FaultKind kind, Evidence& evidence) {
  const CallRecord& call = evidence.call();
  const std::string name = evidence.Cite(call);
  const std::string broke = "The watch broke before it delivered " + name;
  switch (kind) {
    case FaultKind::kStale:
    case FaultKind::kStaleUnmet:
      return name + " read an earlier state" + AtIndex(call.answer.index) +
             ", although its keys had changed since.";
    case FaultKind::kLostReply:
      return WhatTheNodeDid(call, name) + ", and the connection broke before the reply arrived.";
    case FaultKind::kOutage:
      return DescribeLoss(call, name) + ", and all calls then failed for a while.";
    case FaultKind::kCrash:
      return WhatTheNodeDid(call, name) +
             ". The program was killed before the reply, and started again.";
    case FaultKind::kLostRequest:
      return "The connection broke, and " + name + " never reached the node.";
    case FaultKind::kLate:
    case FaultKind::kLateLast:
    case FaultKind::kLateBetween:
      return "The connection broke, and " + name + DescribeHold(evidence) + " " +
             WhatTheNodeDid(call, "it") + ".";
    case FaultKind::kPause:
    case FaultKind::kPauseLong:
      return (call.stops_sender ? "All calls of the sender" : "Renewals") +
             (" were stopped so that the key " + ShowKey(call.ended_key)) + " expired. " + name +
             DescribeHold(evidence);
    case FaultKind::kRevoked:
      return "The key " + ShowKey(call.ended_key) + " was revoked. " + name +
             DescribeHold(evidence);
    case FaultKind::kSlow:
    case FaultKind::kSlowLong:
    case FaultKind::kDelayedWatchLong:
    case FaultKind::kDelayedWatch:
      return name + DescribeHold(evidence);
    case FaultKind::kFailedRead:
      return name + (call.was_held ? " timed out" : " lost its connection") +
             ", and returned no data.";
    case FaultKind::kBrokenWatch:
      return broke + ".";
    case FaultKind::kBrokenTwice: {
      const CallRecord* const second = evidence.Next(
          call, [&](const CallRecord& one) { return one.is_lost && one.site == call.site; });
      return broke +
             (second == nullptr ? "." : ", and again before " + evidence.Cite(*second) + ".");
    }
    case FaultKind::kCompacted:
    case FaultKind::kCompactedLong:
      return broke + ", and the history that it had missed was compacted.";
    default:
      return EffectOfHardShape(kind, call, name);
  }
}

// The section under docs/concepts that states the guarantee.
const char* PageOf(FaultKind kind) {
  switch (FamilyOf(kind)) {
    case FaultKind::kLateExpiry:
      return "ttl.md#the-cluster-clock";
    case FaultKind::kCompactedRead:
      return "history.md#retention-and-compaction";
    case FaultKind::kStale:
      return "read-consistency.md#read-levels";
    case FaultKind::kFailedRead:
      return "read-consistency.md#when-a-node-cannot-meet-the-level";
    case FaultKind::kLostReply:
    case FaultKind::kLostRequest:
    case FaultKind::kLate:
    case FaultKind::kOutage:
      return "writes-and-sessions.md#errors-and-retries";
    case FaultKind::kSlow:
    case FaultKind::kCrash:
    case FaultKind::kWorkerCrash:
      return "transactions.md";
    case FaultKind::kPause:
    case FaultKind::kRevoked:
      return "leases.md#expiry-and-revocation";
    case FaultKind::kDelayedWatch:
      return "watches.md#staleness-and-failover";
    case FaultKind::kBrokenWatch:
    case FaultKind::kBrokenTwice:
      return "watches.md#guarantees";
    case FaultKind::kCompacted:
      return "watches.md#reading-and-then-watching";
    default:
      return "";
  }
}

// The fault whose hints apply. A shape that has none stands for itself.
FaultKind MildEquivalentOf(const CallRecord& call) {
  using enum FaultKind;
  const FaultKind kind = call.fault->kind;
  const bool writes = call.kind == CallKind::kWrite;
  const Mishap mishap = MishapOf(call);
  const bool has_timed_out = call.is_lost || (call.timeout.count() > 0 &&
                                              call.timeout < mishap.delay + mishap.reply_delay);
  if (call.is_cut || kind == kStaleUnmet) return kind;
  if (kind == kOutageBefore) return writes ? kLostRequest : kFailedRead;
  if (IsHard(kind) && FamilyOf(kind) == kSlow && has_timed_out) return writes ? kLate : kFailedRead;
  return mishap.reply_delay.count() > 0 ? kind : FamilyOf(kind);
}

// The rule with the strongest evidence is first.
std::vector<HintRule> RulesFor(const CallRecord& call) {
  switch (MildEquivalentOf(call)) {
    case FaultKind::kStale:
      return {HintAtReadGoingBack, HintAtMissedWrite};
    case FaultKind::kLostReply:
    case FaultKind::kLostRequest:
    case FaultKind::kOutage:
      return {HintAtIgnoredExpiry, HintAtDoubleExecution, HintAtSelfConflict, HintAtUnsettledWrite};
    case FaultKind::kLate:
      return {HintAtOverwrite, HintAtPrematureRead, HintAtDoubleExecution, HintAtSelfConflict,
              HintAtUnsettledWrite};
    case FaultKind::kCrash:
      return {HintAtDoubleCount};
    case FaultKind::kPause:
    case FaultKind::kRevoked:
      return {HintAtMissingFence, HintAtIgnoredExpiry};
    case FaultKind::kSlow:
      return {HintAtRace, HintAtOverwrite, HintAtTornRead, HintAtWatchGap, HintAtBatch};
    case FaultKind::kDelayedWatch:
      return {HintAtLaggingCopy, HintAtBatch};
    case FaultKind::kFailedRead:
    case FaultKind::kBrokenWatch:
    case FaultKind::kBrokenTwice:
    case FaultKind::kCompacted:
      return {HintAtIgnoredReadError, HintAtWatchGap, HintAtIgnoredCompaction, HintAtAbandonedWatch,
              HintAtBatch};
    default:
      return {};
  }
}

}  // namespace

FaultExplanation ExplainFault(const RunRecord& run, const CallRecord& call) {
  const FaultKind kind = call.fault->kind;
  Evidence evidence(run, call);
  FaultExplanation explanation;
  explanation.effect = EffectOf(kind, evidence);
  explanation.guarantee =
      std::string(TextOf(kind).why_allowed) + " See docs/concepts/" + PageOf(kind);
  for (const HintRule rule : RulesFor(call)) {
    if (explanation.hint.empty()) explanation.hint = rule(evidence);
  }
  explanation.cited = evidence.cited();
  return explanation;
}

}  // namespace quorate::testing::internal
