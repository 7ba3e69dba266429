// How a call ends: a value, or an Error that says whether the call can have had any effect.
#pragma once

#include "quorate/toolchain.h"  // first, so that an old compiler reports only this header's error

#include <chrono>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "quorate/printing.h"

namespace quorate {

struct Explanation;  // quorate/explanation.h

// Codes below 1000 are the nodes' own (client/proto/wire_errors.proto); those from 1000 on are
// found by this library.
enum class ErrorCode : std::uint16_t {
  // Certainly not executed.
  kNotLeader = 1,
  kNoLeader = 2,
  kOverloaded = 3,  // a queue is full, here or at the node: have, want in bytes
  kShuttingDown = 4,
  kSuperseded = 5,
  kDiskFull = 6,  // the node's, or those of so many that no quorum is left; have: bytes free
  kNotNow = 7,    // members, or the leader: the change may be possible later
  kFrozen = 8,    // the cluster takes no writes: MemberChange::Freeze()
  // Reads that were refused rather than answered worse than asked.
  kNoQuorum = 20,     // age: since leadership was last confirmed
  kNotCaughtUp = 21,  // have, want: indexes
  kStale = 22,        // age; have, want: indexes, what is applied and what the bound needs
  kLeaderChanged = 23,
  kFutureToken = 24,  // have, want: indexes; nothing beyond `have` is committed
  kDiverged = 25,     // the token is of another cluster, or of one since restored from a backup
  kClockJump = 26,    // the node's clock went back: it can prove no age for a moment
  // Watching: no node that answers knows all that changed behind `want`; one knows it behind
  // `have`. Read the range again, and go on from that read's position().
  // Reading the past: revision `want` is below the floor `have`.
  kCompacted = 27,
  // The time was up. error_class says whether a write may still take effect.
  kDeadline = 40,
  // Final, but for a lock that somebody else holds.
  kCompareFailed = 60,  // have: the key's revision, 0 if it is absent
  kInvalid = 61,
  kTooLarge = 62,  // have, want: bytes, limit
  kProtocol = 63,
  kWrongCluster = 64,
  kUnsupported = 65,
  kCursorExpired = 66,
  kTooMany = 67,
  kInternal = 68,
  kSnapshotGone = 69,   // the node no longer keeps it
  kNotANumber = 70,     // Increment: the value is not a decimal number of 64 bits
  kOutOfRange = 71,     // Increment: the sum does not fit into 64 bits
  kValueTooLarge = 72,  // Append: have, want: bytes, limit
  kDenied = 73,         // this user may not do that, or is none
  kLeaseNotFound = 74,  // it has expired, was revoked or was never granted
  kLeaseExists = 75,
  kKeyNotFound = 76,  // RangePut::keep_value or keep_lease
  // Of one attempt of a session's write: it was not executed. error_class speaks of all attempts.
  kSessionExpired = 80,  // or closed, or never opened in this history
  kSessionSeqGone = 81,
  kOutOfOrder = 82,  // an ordered session's write, after one that was not executed
  kLockLost = 83,    // only as Error::because of kSessionExpired: the session's lock was lost

  kCannotConnect = 1000,   // no endpoint could be reached
  kConnectionLost = 1001,  // it broke after the request may have been sent
  kClosed = 1002,          // Client::Close() was called
  kUnknownNode = 1003,     // the pinned node is not a member that any endpoint knows
  kCancelled = 1004,       // by its Cancellation
  kCallbackFailed = 1005,  // a callback of the operation threw an exception
};

// "NO_LEADER", "CANNOT_CONNECT", ...: for logs and --json.
std::string_view ToString(ErrorCode code);

enum class ErrorClass : std::uint8_t {
  kNotExecuted,  // no attempt can have had an effect: safe to try again
  kUnknown,      // a write may have taken effect, or still may
  kFinal,        // this call was not executed, and the same request will not fare better
};

std::string_view ToString(ErrorClass error_class);

// Distinguishes errors that share a code but need different remedies. Use it instead of the text of
// Error::detail, which may change.
enum class ErrorCause : std::uint8_t {
  kNone = 0,                    // the code says everything
  kAuthenticationRequired = 1,  // kDenied: the caller has not identified itself as a user
  kAuthenticationFailed = 2,    // kDenied: a wrong or outdated password or token
  kPasswordRequired = 3,        // kDenied: a user name without a password
  kTls = 4,                     // kUnsupported, kProtocol: only one side uses TLS
  kFeatureVersion = 5,          // kUnsupported: a member runs an older release
  kUserQuota = 6,               // kOverloaded, kTooMany: a limit of this user
  kConnectionLimit = 7,         // kTooMany: of the node
  kSessionLimit = 8,            // kTooMany: of the cluster
  kLeaseLimit = 9,              // kTooMany: of the cluster
  kWatchLimit = 10,             // kTooMany: of the node
  kScanLimit = 11,              // kTooMany: of the connection
  kBelowFloor = 12,             // kCompacted: the revision is below the history floor
  kAlreadyCompacted = 13,       // kCompacted: CompactHistory() would lower the floor
  kDuplicateKey = 14,           // kInvalid: a key is written twice, below feature version 23
  kIdempotencyKeyReused = 15,   // kInvalid: an earlier write with that key was different
  kIdempotencyLimit = 16,       // kTooMany: the stored results of idempotency keys
  kResultLimit = 17,            // kTooLarge: WriteOptions::max_result_bytes
};

struct LeaderHint {
  std::uint64_t node = 0;  // 0: unknown
  std::string address;     // for clients, host:port; empty if unknown
};

struct Error {
  ErrorCode code = ErrorCode::kInternal;
  ErrorClass error_class = ErrorClass::kFinal;
  std::string detail;      // one line for people: what was wrong, with its numbers, and what to do
  int attempts = 0;        // requests sent and dials that failed on behalf of this call
  LeaderHint leader;       // where the refusing node saw the leader
  std::uint64_t have = 0;  // the numbers of a refusal; their meaning is at the code
  std::uint64_t want = 0;
  std::optional<std::chrono::microseconds> age{};  // of what the refusing node had
  // Reads: the smallest age that any of the nodes asked could prove.
  std::optional<std::chrono::microseconds> best_age{};
  // Why a confirmation through the leader did not help a refused read: kNoLeader, kNoQuorum, ...
  // kNotNow: kNoQuorum if the change can be forced. kSessionExpired: kLockLost if that was the cause.
  // kDenied: kTooMany during a lockout after wrong passwords.
  // kDeadline: kOverloaded if the leader had no time for a write.
  std::optional<ErrorCode> because{};
  std::shared_ptr<const Explanation> explanation{};  // if it was asked for
  // The request's name in the nodes' logs, and for `quorate trace`.
  std::string request_id{};
  ErrorCause cause = ErrorCause::kNone;
  // This call was not executed, but an earlier one with its idempotency key may have been, or may
  // still be. The class is then kUnknown if a retry can help, and otherwise kFinal.
  bool earlier_call_unknown = false;

  // Whether a write may have taken effect in spite of this error. Never true of reads.
  bool maybe_applied() const { return error_class == ErrorClass::kUnknown || earlier_call_unknown; }
  // Whether the cluster has rejected the client's password, so that a retry cannot help. A lockout
  // does not count, because it ends by itself and another client may have caused it.
  bool password_rejected() const {
    return because != ErrorCode::kTooMany && (cause == ErrorCause::kAuthenticationFailed ||
                                              cause == ErrorCause::kPasswordRequired);
  }
  // Whether the caller was denied for its credentials, and not for a missing permission.
  bool unauthenticated() const {
    return cause == ErrorCause::kAuthenticationRequired ||
           cause == ErrorCause::kAuthenticationFailed;
  }
};

// One line for people and logs: "NO_LEADER: no leader is known; ... [request d0egz-1]".
std::string ToString(const Error& error);

// The reply to a call, or the reason why it failed. value() throws if it failed. The compiler warns
// of a Result that is discarded; assign it to std::ignore if the outcome does not matter.
template <typename T>
using Result = std::expected<T, Error>;

}  // namespace quorate

// The exception of Result::value(). It has the interface and the base class of the primary
// template, but what() returns ToString(error()).
template <>
class std::bad_expected_access<quorate::Error> : public std::bad_expected_access<void> {
 public:
  explicit bad_expected_access(quorate::Error failure)
      : error_(std::move(failure)), message_(quorate::ToString(error_)) {}

  const char* what() const noexcept override { return message_.c_str(); }

  const quorate::Error& error() const& { return error_; }
  quorate::Error& error() & { return error_; }
  const quorate::Error&& error() const&& { return static_cast<const quorate::Error&&>(error_); }
  quorate::Error&& error() && { return std::move(error_); }

 private:
  quorate::Error error_;
  std::string message_;
};
