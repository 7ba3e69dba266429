#include "src/etcd_api/rpc/status.h"

#include <array>
#include <cstddef>

#include "client/types/errors.h"
#include "quorate/result.h"

namespace quorate::etcd_api {
namespace {

// On the first two errors, clients call Authenticate and repeat the request.
Status DenialStatus(ErrorCause cause) {
  if (cause == ErrorCause::kAuthenticationRequired) {
    return EtcdError(Code::kInvalidArgument, "user name is empty");
  }
  if (cause == ErrorCause::kAuthenticationFailed) return InvalidTokenStatus();
  return EtcdError(Code::kPermissionDenied, "permission denied");
}

// No error becomes CANCELLED or DEADLINE_EXCEEDED. clientv3 repeats even a write on these codes, as
// long as its own deadline has not passed.
Status StatusWithoutDetail(const Error& error) {
  using enum ErrorCode;
  if (error.maybe_applied()) return EtcdError(Code::kUnavailable, "request timed out");
  if (error.code == kNotCaughtUp && internal::IsCausedByCorruption(error)) {
    return OwnError(Code::kUnavailable, error.detail);
  }
  switch (error.code) {
    case kNotLeader:
    case kNoLeader:
    case kNoQuorum:
    case kStale:
    case kClockJump:
      return NoLeaderStatus();
    case kSuperseded:
    case kLeaderChanged:
      return EtcdError(Code::kUnavailable, "leader changed");
    case kDeadline:
    case kNotCaughtUp:
    case kCancelled:
      return EtcdError(Code::kUnavailable, "request timed out");
    case kCannotConnect:
    case kConnectionLost:
      return EtcdError(Code::kUnavailable, "request timed out, possibly due to connection lost");
    case kShuttingDown:
    case kClosed:
      return EtcdError(Code::kUnavailable, "server stopped");
    case kOverloaded:
    case kTooMany:
      return EtcdError(Code::kResourceExhausted, "too many requests");
    case kDiskFull:
      return EtcdError(Code::kResourceExhausted, "mvcc: database space exceeded");
    case kFutureToken:
      return EtcdError(Code::kOutOfRange, "mvcc: required revision is a future revision");
    case kCompacted:
      return EtcdError(Code::kOutOfRange, "mvcc: required revision has been compacted");
    case kTooLarge:
    case kValueTooLarge:
      return EtcdError(Code::kInvalidArgument, "request is too large");
    case kKeyNotFound:
      return EtcdError(Code::kInvalidArgument, "key not found");
    case kLeaseNotFound:
      return EtcdError(Code::kNotFound, "requested lease not found");
    case kLeaseExists:
      return EtcdError(Code::kFailedPrecondition, "lease already exists");
    case kWrongCluster:
      return EtcdError(Code::kFailedPrecondition, "cluster ID mismatch");
    case kDenied:
      return DenialStatus(error.cause);
    case kNotNow:
    case kFrozen:
    case kUnknownNode:
    case kUnsupported:  // an older member, during an upgrade
    case kCursorExpired:
    case kSnapshotGone:
      return OwnError(Code::kUnavailable, error.detail);
    case kInvalid:
    case kNotANumber:
    case kOutOfRange:
      return OwnError(Code::kInvalidArgument, error.detail);
    case kDiverged:
    case kCompareFailed:
      return OwnError(Code::kFailedPrecondition, error.detail);
    case kProtocol:
    case kInternal:
    case kCallbackFailed:
    case kSessionExpired:  // the port uses no sessions
    case kSessionSeqGone:
    case kOutOfOrder:
    case kLockLost:
      break;
  }
  return OwnError(Code::kInternal, error.detail);
}

}  // namespace

std::string_view ToString(Code code) {
  static constexpr std::array kNames = {"OK",
                                        "CANCELLED",
                                        "UNKNOWN",
                                        "INVALID_ARGUMENT",
                                        "DEADLINE_EXCEEDED",
                                        "NOT_FOUND",
                                        "ALREADY_EXISTS",
                                        "PERMISSION_DENIED",
                                        "RESOURCE_EXHAUSTED",
                                        "FAILED_PRECONDITION",
                                        "ABORTED",
                                        "OUT_OF_RANGE",
                                        "UNIMPLEMENTED",
                                        "INTERNAL",
                                        "UNAVAILABLE",
                                        "DATA_LOSS",
                                        "UNAUTHENTICATED"};
  const auto index = static_cast<std::size_t>(code);
  return index < kNames.size() ? kNames[index] : "UNKNOWN";
}

Status NoLeaderStatus(std::string detail) {
  Status status = EtcdError(Code::kUnavailable, "no leader", std::move(detail));
  status.no_leader = true;
  return status;
}

Status NoMemoryStatus() {
  return EtcdError(Code::kResourceExhausted, "too many requests",
                   "the memory for requests and responses is full (--memory). Back off and retry");
}

Status HistoryOffStatus() {
  return OwnError(Code::kFailedPrecondition,
                  "the etcd API needs history, which is off. Run `quorate history on`");
}

Status InvalidTokenStatus(std::string detail) {
  return EtcdError(Code::kUnauthenticated, "invalid auth token", std::move(detail));
}

Status WrongPasswordStatus(std::string detail) {
  return EtcdError(Code::kInvalidArgument, "authentication failed, invalid user ID or password",
                   std::move(detail));
}

Status ToStatus(const Error& error) {
  Status status = StatusWithoutDetail(error);
  status.detail = ToString(error);
  return status;
}

}  // namespace quorate::etcd_api
