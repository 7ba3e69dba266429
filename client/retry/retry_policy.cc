#include "client/retry/retry_policy.h"

#include <algorithm>

#include "client/retry/backoff.h"

namespace quorate::internal {

using std::chrono::milliseconds;
using std::chrono::nanoseconds;

namespace {

using RetryAction = RetryDecision::Action;

constexpr milliseconds kFirstBackoff{4};
constexpr milliseconds kMaxBackoff{200};
// A call fails after this many rounds in which no suitable node could be dialled.
constexpr int kMaxUnreachableRounds = 3;
// A call waits for a silent node for this fraction (1/n) of its remaining time.
constexpr int kSilenceDivisor = 3;
// A read that timed out on a node is retried only if more than this time is left.
constexpr milliseconds kMinTimeToReread{100};
// A write is not retried if less time is left, unless that is over a quarter of its whole time.
constexpr milliseconds kMinTimeToRewrite{100};

bool IsRetriable(const RetryFacts& call, const Error& refusal) {
  if (refusal.error_class != ErrorClass::kNotExecuted) return false;
  switch (refusal.code) {
    case ErrorCode::kNotLeader:
      return !call.pinned;
    case ErrorCode::kDeadline:
      // Nodes cap a request at about a minute, which may be less than the call's own timeout.
      return call.once_per_node ||
             (call.kind == RetryFacts::Kind::kRead && call.time_left > kMinTimeToReread);
    case ErrorCode::kDiskFull:
      return call.kind == RetryFacts::Kind::kWrite;
    case ErrorCode::kNotNow:
      return false;
    case ErrorCode::kNotCaughtUp:
      return call.kind != RetryFacts::Kind::kSnapshot;
    default:
      return true;
  }
}

bool AnotherNodeMayHelp(ErrorCode refusal, bool names_itself) {
  switch (refusal) {
    case ErrorCode::kNotLeader:
    case ErrorCode::kNoLeader:
    case ErrorCode::kLeaderChanged:
      return !names_itself;
    case ErrorCode::kShuttingDown:
    case ErrorCode::kNoQuorum:
    case ErrorCode::kNotCaughtUp:
    case ErrorCode::kStale:
    case ErrorCode::kClockJump:
    case ErrorCode::kCompacted:
      return true;
    default:
      return false;
  }
}

RetryDecision CountUnreachableRound(RetryProgress& progress) {
  ++progress.unreachable_rounds;
  if (progress.unreachable_rounds > kMaxUnreachableRounds) return {.action = RetryAction::kFail};
  return {.action = RetryAction::kWait};
}

}  // namespace

RetryPolicy::RetryPolicy(bool wait_for_nodes, std::uint64_t seed)
    : wait_for_nodes_(wait_for_nodes), random_(static_cast<std::minstd_rand::result_type>(seed)) {}

// Opening a session twice is harmless: the unused session expires.
bool RetryPolicy::IsSafeToResend(const RetryFacts& call) {
  return call.kind != RetryFacts::Kind::kWrite || call.session != RetryFacts::SessionUse::kNone ||
         call.repeatable;
}

std::optional<nanoseconds> RetryPolicy::SilenceTimeout(const RetryFacts& call,
                                                       std::size_t known_nodes) {
  if (!IsSafeToResend(call) || call.pinned || known_nodes <= 1) return std::nullopt;
  return std::max<nanoseconds>(kMinSilence, call.time_left / kSilenceDivisor);
}

bool RetryPolicy::IsTooLateToRetry(const RetryFacts& call, ErrorCode refusal, nanoseconds elapsed,
                                   nanoseconds round_trip) {
  if (IsSafeToResend(call) && !NeedsOperator(refusal)) return false;
  // A reply may take somewhat longer than the round trip, which is the best recent one.
  const auto needed = std::max<nanoseconds>(kMinTimeToRewrite, round_trip * 5 / 4);
  return call.time_left < std::min(needed, elapsed / 3);
}

RetryDecision RetryPolicy::OnRefusal(const RetryFacts& call, RetryProgress& progress,
                                     const Error& refusal, bool names_itself) {
  progress.unreachable_rounds = 0;
  if (call.session == RetryFacts::SessionUse::kCloses && progress.maybe_executed &&
      refusal.code == ErrorCode::kSessionExpired) {
    return {.action = RetryAction::kSucceed};
  }
  if (refusal.error_class == ErrorClass::kUnknown && call.kind == RetryFacts::Kind::kWrite) {
    return OnConnectionLost(call, progress, /*maybe_sent=*/true);
  }
  if (!IsRetriable(call, refusal)) return {.action = RetryAction::kFail};
  if (call.once_per_node) return {.action = RetryAction::kRetryNow};
  return ScheduleRetry(progress, AnotherNodeMayHelp(refusal.code, names_itself));
}

RetryDecision RetryPolicy::OnConnectionLost(const RetryFacts& call, RetryProgress& progress,
                                            bool maybe_sent) {
  if (maybe_sent && HasEffect(call.kind)) {
    if (!IsSafeToResend(call)) return {.action = RetryAction::kFail};
    progress.maybe_executed = true;
  }
  return ScheduleRetry(progress, /*try_another_node=*/true);
}

RetryDecision RetryPolicy::OnDialFailed(RetryProgress& progress) {
  return ScheduleRetry(progress, /*try_another_node=*/true);
}

// A node confirms a denial with the leader, and every further attempt counts towards a lockout.
RetryDecision RetryPolicy::OnSignInDenied(RetryProgress& progress) {
  progress.unreachable_rounds = kMaxUnreachableRounds;
  return OnDialFailed(progress);
}

RetryDecision RetryPolicy::OnSilence(const RetryFacts& call, RetryProgress& progress,
                                     bool last_node) {
  // The silent node may still execute the request after the client has stopped waiting for it.
  if (!IsSafeToResend(call) || last_node) return {.action = RetryAction::kWait};
  if (HasEffect(call.kind)) progress.maybe_executed = true;
  return {.action = RetryAction::kRetryNow};
}

RetryDecision RetryPolicy::OnNoNodeAvailable(const RetryFacts& call, RetryProgress& progress,
                                             bool all_refuse, ErrorCode cause) const {
  // A call that may have been executed waits until its deadline: a node that comes back can still
  // report the outcome.
  if (progress.maybe_executed || call.persistent || !all_refuse || WaitsOut(cause)) {
    return {.action = RetryAction::kWait};
  }
  return CountUnreachableRound(progress);
}

RetryDecision RetryPolicy::OnPinnedNodeDown(RetryProgress& progress, ErrorCode cause) const {
  // kDeadline means that the node is silent, so it may only be slow.
  if (cause == ErrorCode::kDeadline || WaitsOut(cause)) return {.action = RetryAction::kWait};
  return CountUnreachableRound(progress);
}

RetryDecision RetryPolicy::ScheduleRetry(RetryProgress& progress, bool try_another_node) {
  if (try_another_node && progress.immediate_retries > 0) {
    --progress.immediate_retries;
    return {.action = RetryAction::kRetryNow};
  }
  progress.immediate_retries = 1;  // enough to follow one leader hint after the backoff
  ++progress.backoffs;
  return {.action = RetryAction::kRetryLater,
          .backoff = BackOff(kFirstBackoff, kMaxBackoff, progress.backoffs, random_)};
}

// Options::wait_for_nodes applies only to errors that end when the node starts.
bool RetryPolicy::WaitsOut(ErrorCode cause) const {
  return wait_for_nodes_ &&
         (cause == ErrorCode::kCannotConnect || cause == ErrorCode::kConnectionLost);
}

}  // namespace quorate::internal
