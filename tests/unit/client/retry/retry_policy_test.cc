// The client's retry rules, one by one, without sockets or clocks.
#include "client/retry/retry_policy.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <set>

namespace quorate::internal::retry_policy_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using Action = RetryDecision::Action;
using Kind = RetryFacts::Kind;
using SessionUse = RetryFacts::SessionUse;

constexpr std::size_t kNodes = 3;
constexpr RetryFacts kRead{.kind = Kind::kRead, .time_left = 3s};
constexpr RetryFacts kPlainWrite{.kind = Kind::kWrite, .time_left = 3s};
constexpr RetryFacts kSessionWrite{
    .kind = Kind::kWrite, .session = SessionUse::kUses, .time_left = 3s};
constexpr RetryFacts kOpen{.kind = Kind::kWrite, .session = SessionUse::kOpens, .time_left = 3s};
constexpr RetryFacts kClose{.kind = Kind::kWrite, .session = SessionUse::kCloses, .time_left = 3s};
constexpr RetryFacts kClusterChange{.kind = Kind::kClusterChange, .time_left = 3s};
constexpr RetryFacts kSnapshot{.kind = Kind::kSnapshot, .time_left = 3s};
constexpr RetryFacts kWatch{.kind = Kind::kOther, .once_per_node = true, .time_left = 3s};
constexpr std::array kIdempotentEffects{kSessionWrite, kOpen, kClose, kClusterChange};

Error ErrorOf(ErrorCode code, ErrorClass error_class = ErrorClass::kNotExecuted) {
  Error error;
  error.code = code;
  error.error_class = error_class;
  return error;
}

RetryProgress NewProgress() {
  RetryProgress progress;
  progress.ResetImmediateRetries(kNodes);
  return progress;
}

RetryPolicy NewPolicy(bool wait_for_nodes = false) {
  return {wait_for_nodes, /*seed=*/1};
}

TEST(RetryPolicy, APlainWriteIsNotRetriedJustBeforeItsDeadline) {
  const auto too_late = [](RetryFacts call, auto elapsed, auto left) {
    call.time_left = left;
    return RetryPolicy::IsTooLateToRetry(call, ErrorCode::kNoLeader, elapsed, /*round_trip=*/0ms);
  };
  EXPECT_TRUE(too_late(kPlainWrite, 1950ms, 50ms));
  EXPECT_FALSE(too_late(kPlainWrite, 1850ms, 150ms));
  EXPECT_FALSE(too_late(kPlainWrite, 10ms, 40ms));
  EXPECT_FALSE(too_late(kSessionWrite, 1950ms, 50ms));
  EXPECT_FALSE(too_late(kRead, 1950ms, 50ms));
}

TEST(RetryPolicy, ALastRetryDoesNotHideAnErrorThatNeedsAnOperator) {
  const auto too_late = [](ErrorCode refusal, auto left, auto round_trip) {
    RetryFacts call = kSessionWrite;
    call.time_left = left;
    return RetryPolicy::IsTooLateToRetry(call, refusal, 2s - left, round_trip);
  };
  EXPECT_TRUE(too_late(ErrorCode::kDiskFull, 50ms, 1ms));
  EXPECT_TRUE(too_late(ErrorCode::kFrozen, 50ms, 1ms));
  EXPECT_FALSE(too_late(ErrorCode::kDiskFull, 150ms, 1ms));
  EXPECT_TRUE(too_late(ErrorCode::kDiskFull, 150ms, 140ms));
  EXPECT_FALSE(too_late(ErrorCode::kDiskFull, 200ms, 140ms));
  EXPECT_FALSE(too_late(ErrorCode::kDiskFull, 600ms, 1s));
  EXPECT_FALSE(too_late(ErrorCode::kNoLeader, 50ms, 140ms));
}

Action AfterFirstRefusal(const RetryFacts& call, const Error& refusal, bool names_itself = false) {
  RetryProgress progress = NewProgress();
  return NewPolicy().OnRefusal(call, progress, refusal, names_itself).action;
}

// Returns the round in which `decide` fails a call, or 0 if the call still waits after 100 rounds.
template <typename Decide>
int FailingRound(const Decide& decide, RetryProgress progress = NewProgress()) {
  for (int round = 1; round <= 100; ++round) {
    const Action action = decide(progress).action;
    if (action == Action::kFail) return round;
    EXPECT_EQ(action, Action::kWait);
  }
  return 0;
}

TEST(RetryPolicy, NeverResendsAWriteWithUnknownOutcomeWithoutASession) {
  for (int flags = 0; flags < 16; ++flags) {
    SCOPED_TRACE(flags);
    RetryFacts write = kPlainWrite;
    write.pinned = (flags & 1) != 0;
    write.persistent = (flags & 2) != 0;
    write.once_per_node = (flags & 4) != 0;
    RetryPolicy policy = NewPolicy(/*wait_for_nodes=*/(flags & 8) != 0);
    RetryProgress progress = NewProgress();
    EXPECT_FALSE(RetryPolicy::IsSafeToResend(write));
    EXPECT_EQ(policy.OnConnectionLost(write, progress, /*maybe_sent=*/true).action, Action::kFail);
    EXPECT_FALSE(RetryPolicy::SilenceTimeout(write, kNodes).has_value());
    EXPECT_EQ(RetryPolicy::OnSilence(write, progress, /*last_node=*/false).action, Action::kWait);
    for (const ErrorCode code : {ErrorCode::kDeadline, ErrorCode::kInternal,
                                 ErrorCode::kLeaderChanged, ErrorCode::kNotLeader}) {
      EXPECT_EQ(AfterFirstRefusal(write, ErrorOf(code, ErrorClass::kUnknown)), Action::kFail);
    }
  }
}

TEST(RetryPolicy, RetriesAWriteThatNeverLeft) {
  RetryPolicy policy = NewPolicy();
  RetryProgress progress = NewProgress();
  EXPECT_EQ(policy.OnConnectionLost(kPlainWrite, progress, /*maybe_sent=*/false).action,
            Action::kRetryNow);
  EXPECT_EQ(policy.OnDialFailed(progress).action, Action::kRetryNow);
  EXPECT_FALSE(progress.maybe_executed);
}

TEST(RetryPolicy, ResendsIdempotentEffectsAndRemembersThatTheyMayHaveRun) {
  for (const RetryFacts& call : kIdempotentEffects) {
    RetryProgress lost = NewProgress();
    EXPECT_EQ(NewPolicy().OnConnectionLost(call, lost, /*maybe_sent=*/true).action,
              Action::kRetryNow);
    EXPECT_TRUE(lost.maybe_executed);
    NewPolicy().OnConnectionLost(call, lost, /*maybe_sent=*/false);
    EXPECT_TRUE(lost.maybe_executed);

    RetryProgress silent = NewProgress();
    EXPECT_EQ(RetryPolicy::OnSilence(call, silent, /*last_node=*/false).action, Action::kRetryNow);
    EXPECT_TRUE(silent.maybe_executed);
  }
}

TEST(RetryPolicy, ResendsRequestsWithoutAnEffect) {
  for (const RetryFacts& call : {kRead, kSnapshot, kWatch}) {
    RetryProgress progress = NewProgress();
    EXPECT_EQ(NewPolicy().OnConnectionLost(call, progress, /*maybe_sent=*/true).action,
              Action::kRetryNow);
    EXPECT_EQ(RetryPolicy::OnSilence(call, progress, /*last_node=*/false).action,
              Action::kRetryNow);
    EXPECT_FALSE(progress.maybe_executed);
  }
}

TEST(RetryPolicy, FailsOnFinalAndUnknownRefusals) {
  for (const RetryFacts& call : {kRead, kPlainWrite, kSessionWrite, kClusterChange, kWatch}) {
    EXPECT_EQ(AfterFirstRefusal(call, ErrorOf(ErrorCode::kDenied, ErrorClass::kFinal)),
              Action::kFail);
  }
  for (const RetryFacts& call : {kRead, kPlainWrite, kClusterChange, kWatch}) {
    EXPECT_EQ(AfterFirstRefusal(call, ErrorOf(ErrorCode::kDeadline, ErrorClass::kUnknown)),
              Action::kFail);
  }
}

TEST(RetryPolicy, RetriesAtOnceIfAnotherNodeMayHelp) {
  for (const ErrorCode code :
       {ErrorCode::kNotLeader, ErrorCode::kNoLeader, ErrorCode::kLeaderChanged,
        ErrorCode::kShuttingDown, ErrorCode::kNoQuorum, ErrorCode::kNotCaughtUp, ErrorCode::kStale,
        ErrorCode::kClockJump, ErrorCode::kCompacted}) {
    EXPECT_EQ(AfterFirstRefusal(kRead, ErrorOf(code)), Action::kRetryNow) << static_cast<int>(code);
  }
  EXPECT_EQ(AfterFirstRefusal(kPlainWrite, ErrorOf(ErrorCode::kNotLeader)), Action::kRetryNow);
}

TEST(RetryPolicy, BacksOffIfOnlyTimeMayHelp) {
  for (const ErrorCode code :
       {ErrorCode::kOverloaded, ErrorCode::kSuperseded, ErrorCode::kDiskFull, ErrorCode::kFrozen}) {
    EXPECT_EQ(AfterFirstRefusal(kPlainWrite, ErrorOf(code)), Action::kRetryLater)
        << static_cast<int>(code);
  }
  EXPECT_EQ(AfterFirstRefusal(kPlainWrite, ErrorOf(ErrorCode::kNotLeader), /*names_itself=*/true),
            Action::kRetryLater);
}

TEST(RetryPolicy, FailsOnRefusalsThatTheCallerMustHandle) {
  RetryFacts pinned = kPlainWrite;
  pinned.pinned = true;
  EXPECT_EQ(AfterFirstRefusal(pinned, ErrorOf(ErrorCode::kNotLeader)), Action::kFail);
  EXPECT_EQ(AfterFirstRefusal(pinned, ErrorOf(ErrorCode::kNoLeader)), Action::kRetryNow);
  EXPECT_EQ(AfterFirstRefusal(kClusterChange, ErrorOf(ErrorCode::kNotNow)), Action::kFail);
  EXPECT_EQ(AfterFirstRefusal(kSnapshot, ErrorOf(ErrorCode::kDiskFull)), Action::kFail);
  EXPECT_EQ(AfterFirstRefusal(kSnapshot, ErrorOf(ErrorCode::kNotCaughtUp)), Action::kFail);
}

TEST(RetryPolicy, RetriesANodesTimeoutOnlyForReadsWithTimeLeftOrOtherNodesToAsk) {
  const Error timeout = ErrorOf(ErrorCode::kDeadline);
  EXPECT_EQ(AfterFirstRefusal({.kind = Kind::kRead, .time_left = 101ms}, timeout),
            Action::kRetryLater);
  EXPECT_EQ(AfterFirstRefusal({.kind = Kind::kRead, .time_left = 100ms}, timeout), Action::kFail);
  EXPECT_EQ(AfterFirstRefusal(kSnapshot, timeout), Action::kFail);
  EXPECT_EQ(AfterFirstRefusal(kWatch, timeout), Action::kRetryNow);
}

TEST(RetryPolicy, ResendsAfterAnUnknownOutcomeOnlyIfThatIsSafe) {
  Error unknown = ErrorOf(ErrorCode::kDeadline, ErrorClass::kUnknown);
  EXPECT_EQ(AfterFirstRefusal(kSessionWrite, unknown), Action::kRetryNow);
  unknown.leader.node = 2;
  EXPECT_EQ(AfterFirstRefusal(kPlainWrite, unknown), Action::kFail);
  RetryProgress progress = NewProgress();
  EXPECT_EQ(NewPolicy().OnRefusal(kSessionWrite, progress, unknown, false).action,
            Action::kRetryNow);
  EXPECT_TRUE(progress.maybe_executed);
}

TEST(RetryPolicy, NeverBacksOffAfterARefusalIfEachNodeIsAskedOnce) {
  RetryProgress exhausted;
  EXPECT_EQ(NewPolicy().OnRefusal(kWatch, exhausted, ErrorOf(ErrorCode::kOverloaded), false).action,
            Action::kRetryNow);
  EXPECT_EQ(exhausted.backoffs, 0);
}

TEST(RetryPolicy, ClosingSucceedsIfALostAttemptMayHaveClosedTheSession) {
  const Error expired = ErrorOf(ErrorCode::kSessionExpired, ErrorClass::kFinal);
  EXPECT_EQ(AfterFirstRefusal(kClose, expired), Action::kFail);
  RetryProgress progress{.maybe_executed = true};
  EXPECT_EQ(NewPolicy().OnRefusal(kClose, progress, expired, false).action, Action::kSucceed);
  EXPECT_EQ(NewPolicy().OnRefusal(kSessionWrite, progress, expired, false).action, Action::kFail);
}

TEST(RetryPolicy, AllowsOneImmediateRetryPerNodeAndThenOnePerBackoff) {
  RetryPolicy policy = NewPolicy();
  RetryProgress progress = NewProgress();
  for (const Action expected : {Action::kRetryNow, Action::kRetryNow, Action::kRetryNow,
                                Action::kRetryLater, Action::kRetryNow, Action::kRetryLater}) {
    EXPECT_EQ(policy.OnDialFailed(progress).action, expected);
  }
}

TEST(RetryPolicy, DoesNotRepeatARejectedPassword) {
  RetryPolicy policy = NewPolicy();
  RetryProgress progress = NewProgress();
  const auto when_all_deny = [&] {
    return policy.OnNoNodeAvailable(kPlainWrite, progress, true, ErrorCode::kDenied).action;
  };
  EXPECT_EQ(when_all_deny(), Action::kWait) << "the denials are those of an earlier call";
  EXPECT_EQ(policy.OnSignInDenied(progress).action, Action::kRetryNow);
  EXPECT_EQ(when_all_deny(), Action::kFail);
}

TEST(RetryPolicy, AnAnswerStartsTheCountOfUnreachableRoundsAgain) {
  RetryPolicy policy = NewPolicy();
  RetryProgress progress = NewProgress();
  const auto when_all_refuse = [&] {
    return policy.OnNoNodeAvailable(kPlainWrite, progress, true, ErrorCode::kCannotConnect).action;
  };
  for (int restart = 0; restart < 10; ++restart) {
    EXPECT_EQ(when_all_refuse(), Action::kWait) << restart;
    policy.OnRefusal(kPlainWrite, progress, ErrorOf(ErrorCode::kNoLeader), true);
  }
  for (int round = 0; round < 3; ++round) EXPECT_EQ(when_all_refuse(), Action::kWait);
  EXPECT_EQ(when_all_refuse(), Action::kFail);
}

TEST(RetryPolicy, BackoffDoublesUpToALimitWithJitter) {
  RetryPolicy policy = NewPolicy();
  RetryProgress progress = NewProgress();
  const Error overloaded = ErrorOf(ErrorCode::kOverloaded);
  std::set<std::chrono::milliseconds> at_limit;
  std::chrono::milliseconds limit = 4ms;
  for (int i = 0; i < 100; ++i) {
    const auto backoff = policy.OnRefusal(kPlainWrite, progress, overloaded, false).backoff;
    EXPECT_GE(backoff, limit / 2);
    EXPECT_LE(backoff, limit);
    if (limit == 200ms) at_limit.insert(backoff);
    limit = std::min(2 * limit, 200ms);
  }
  EXPECT_GT(at_limit.size(), 10U);
}

TEST(RetryPolicy, WaitsForASilentNodeForAThirdOfTheTimeLeft) {
  EXPECT_EQ(RetryPolicy::SilenceTimeout(kRead, kNodes), 1s);
  EXPECT_EQ(RetryPolicy::SilenceTimeout(kSessionWrite, kNodes), 1s);
  EXPECT_EQ(RetryPolicy::SilenceTimeout({.time_left = 30ms}, kNodes), 100ms);
}

TEST(RetryPolicy, StaysWithASilentNodeIfThereIsNoOther) {
  EXPECT_FALSE(RetryPolicy::SilenceTimeout(kRead, 1).has_value());
  EXPECT_FALSE(RetryPolicy::SilenceTimeout({.pinned = true}, kNodes).has_value());
  RetryProgress progress = NewProgress();
  EXPECT_EQ(RetryPolicy::OnSilence(kWatch, progress, /*last_node=*/true).action, Action::kWait);
}

auto NoNode(const RetryFacts& call, bool wait_for_nodes, bool all_refuse, ErrorCode cause) {
  return [=](RetryProgress& progress) {
    return NewPolicy(wait_for_nodes).OnNoNodeAvailable(call, progress, all_refuse, cause);
  };
}

TEST(RetryPolicy, FailsEarlyOnlyIfAllNodesKeepRefusingConnections) {
  const ErrorCode down = ErrorCode::kCannotConnect;
  EXPECT_EQ(FailingRound(NoNode(kRead, false, /*all_refuse=*/true, down)), 4);
  EXPECT_EQ(FailingRound(NoNode(kRead, false, /*all_refuse=*/false, down)), 0);
  EXPECT_EQ(FailingRound(NoNode({.persistent = true}, false, true, down)), 0);
  EXPECT_EQ(FailingRound(NoNode(kSessionWrite, false, true, down), {.maybe_executed = true}), 0);
}

TEST(RetryPolicy, WaitForNodesCoversOnlyNodesThatAreDown) {
  EXPECT_EQ(FailingRound(NoNode(kRead, true, true, ErrorCode::kCannotConnect)), 0);
  EXPECT_EQ(FailingRound(NoNode(kRead, true, true, ErrorCode::kConnectionLost)), 0);
  EXPECT_EQ(FailingRound(NoNode(kRead, true, true, ErrorCode::kWrongCluster)), 4);
}

TEST(RetryPolicy, WaitsForAPinnedNodeThatIsSlowOrAwaited) {
  const auto pinned = [](bool wait_for_nodes, ErrorCode cause) {
    return FailingRound([=](RetryProgress& progress) {
      return NewPolicy(wait_for_nodes).OnPinnedNodeDown(progress, cause);
    });
  };
  EXPECT_EQ(pinned(false, ErrorCode::kCannotConnect), 4);
  EXPECT_EQ(pinned(false, ErrorCode::kDeadline), 0);
  EXPECT_EQ(pinned(true, ErrorCode::kCannotConnect), 0);
  EXPECT_EQ(pinned(true, ErrorCode::kDenied), 4);
}

}  // namespace
}  // namespace quorate::internal::retry_policy_test
