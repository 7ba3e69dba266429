// client/retry: the rules for whether and when a call is sent again. This folder has no sockets,
// timers or clocks. The caller (core/router.h) supplies the facts and carries out the decision.
//
// Reading order: retry_policy.h, retry_policy.cc, backoff.h.
//
// The main rules:
// - A request that was certainly not executed is retried until the call's deadline, if the error is
//   temporary (IsRetriable() in retry_policy.cc).
// - A write that may have been executed is sent again only if it has a session or an idempotency
//   key, with which the cluster executes it once. It then continues until its deadline.
// - Reads, lease keep-alives and changes of membership or leadership may always be sent again.
// - A retry is immediate if another node is likely to do better, and otherwise follows a backoff.
// - A call fails before its deadline if all nodes keep refusing connections.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>

#include "quorate/result.h"

namespace quorate::internal {

// A node that owes a reply is not suspected before it has been silent for this long.
inline constexpr std::chrono::milliseconds kMinSilence{100};

// The properties of a call that the rules depend on.
struct RetryFacts {
  enum class Kind : std::uint8_t {
    kRead,           // any request with a read level
    kWrite,          // any command in the log
    kClusterChange,  // a membership change or a leader transfer, which are idempotent
    kSnapshot,       // taking a snapshot
    kOther,          // any other request without an effect, such as watch or status
  };
  enum class SessionUse : std::uint8_t { kNone, kOpens, kUses, kCloses };

  Kind kind = Kind::kOther;
  SessionUse session = SessionUse::kNone;
  bool pinned = false;                    // only one particular node may answer
  bool once_per_node = false;             // each node is asked at most once
  bool persistent = false;                // continues until its deadline even if all nodes are down
  std::chrono::nanoseconds time_left{0};  // until the deadline of the call or of its SLA step
  bool repeatable = false;                // a write that does no harm if it is executed twice
};

// Whether such a request changes the cluster, so that its outcome can be unknown.
constexpr bool HasEffect(RetryFacts::Kind kind) {
  return kind == RetryFacts::Kind::kWrite || kind == RetryFacts::Kind::kClusterChange;
}

// Whether an error usually lasts until an operator acts, so that a failed write must report it.
constexpr bool NeedsOperator(ErrorCode code) {
  return code == ErrorCode::kDiskFull || code == ErrorCode::kFrozen;
}

// The retry history of one call. The call stores it and the policy updates it.
struct RetryProgress {
  int immediate_retries = 0;    // left before the next backoff
  int backoffs = 0;             // so far
  int unreachable_rounds = 0;   // times in a row that no suitable node could be dialled
  bool maybe_executed = false;  // an abandoned attempt may have taken effect

  // Allows one immediate retry per known node. Called when a call or an SLA step starts.
  void ResetImmediateRetries(std::size_t nodes) { immediate_retries = static_cast<int>(nodes); }
};

struct RetryDecision {
  enum class Action : std::uint8_t {
    kRetryNow,    // choose a node and send the request again
    kRetryLater,  // the same, after `backoff`
    kWait,        // keep waiting for the reply, or for the next chance to dial
    kFail,        // report the error to the caller
    kSucceed,     // the error proves that an earlier attempt did the job
  };

  Action action = Action::kFail;
  std::chrono::milliseconds backoff{0};
};

// Not thread-safe. Its only mutable state is the random generator for the jitter.
class RetryPolicy {
 public:
  // `wait_for_nodes` is Options::wait_for_nodes.
  RetryPolicy(bool wait_for_nodes, std::uint64_t seed);

  // Whether a request may be sent again although an earlier attempt may have been executed.
  static bool IsSafeToResend(const RetryFacts& call);
  // Whether a rejected call should wait for its deadline. If the reply to another attempt came too
  // late, a write that was certainly not executed would end with an unknown outcome, and without
  // the `refusal`. `round_trip` is the leader's, or 0.
  static bool IsTooLateToRetry(const RetryFacts& call, ErrorCode refusal,
                               std::chrono::nanoseconds elapsed,
                               std::chrono::nanoseconds round_trip);

  // How long a node may stay silent after a request before OnSilence() is due. Returns nothing if
  // the call must stay with that node.
  static std::optional<std::chrono::nanoseconds> SilenceTimeout(const RetryFacts& call,
                                                                std::size_t known_nodes);

  // A node answered with an error. `names_itself` says that the error's leader hint points back to
  // that node. Never returns kWait.
  RetryDecision OnRefusal(const RetryFacts& call, RetryProgress& progress, const Error& refusal,
                          bool names_itself);

  // The connection broke before the reply. `maybe_sent` says that the whole request may have left
  // this process. Returns a retry, or kFail for a write whose outcome is unknown.
  RetryDecision OnConnectionLost(const RetryFacts& call, RetryProgress& progress, bool maybe_sent);

  // The connection failed before the request was sent. Always returns a retry.
  RetryDecision OnDialFailed(RetryProgress& progress);
  // The node rejected the password. The call tries the other nodes, but no second round.
  RetryDecision OnSignInDenied(RetryProgress& progress);

  // The node has sent nothing for the SilenceTimeout(). `last_node` says that a call that asks each
  // node once has no other node left. Returns kRetryNow or kWait.
  static RetryDecision OnSilence(const RetryFacts& call, RetryProgress& progress, bool last_node);

  // No node can be dialled at the moment. `all_refuse` says that none is merely slow or still
  // starting, and `cause` is the most informative of their errors. Returns kWait or kFail.
  RetryDecision OnNoNodeAvailable(const RetryFacts& call, RetryProgress& progress, bool all_refuse,
                                  ErrorCode cause) const;

  // The only node that may answer cannot be dialled at the moment. Returns kWait or kFail.
  RetryDecision OnPinnedNodeDown(RetryProgress& progress, ErrorCode cause) const;

 private:
  RetryDecision ScheduleRetry(RetryProgress& progress, bool try_another_node);
  bool WaitsOut(ErrorCode cause) const;

  const bool wait_for_nodes_;
  std::minstd_rand random_;
};

}  // namespace quorate::internal
