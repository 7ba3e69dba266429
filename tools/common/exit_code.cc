#include "tools/common/exit_code.h"

namespace quorate::tools {

ExitCode ToExitCode(const Error& error) {
  // A final error of a keyed write keeps its code, because scripts retry after kExitUnknown.
  if (error.error_class == ErrorClass::kUnknown) return kExitUnknown;
  switch (error.code) {
    case ErrorCode::kNotLeader:
    case ErrorCode::kNoLeader:
    case ErrorCode::kOverloaded:
    case ErrorCode::kShuttingDown:
    case ErrorCode::kSuperseded:
    case ErrorCode::kDiskFull:
    case ErrorCode::kNotNow:
    case ErrorCode::kFrozen:
    case ErrorCode::kNoQuorum:
    case ErrorCode::kNotCaughtUp:
    case ErrorCode::kStale:
    case ErrorCode::kLeaderChanged:
    case ErrorCode::kFutureToken:
    case ErrorCode::kDiverged:
    case ErrorCode::kClockJump:
    case ErrorCode::kCompacted:
    case ErrorCode::kTooMany:
    case ErrorCode::kSessionExpired:
    case ErrorCode::kSessionSeqGone:
    case ErrorCode::kOutOfOrder:
    case ErrorCode::kDenied:
      return kExitRefused;
    case ErrorCode::kDeadline:
      return kExitDeadline;
    case ErrorCode::kLeaseNotFound:
    case ErrorCode::kKeyNotFound:
      return kExitNotFound;
    case ErrorCode::kCompareFailed:
    case ErrorCode::kLeaseExists:
      return kExitCompareFailed;
    case ErrorCode::kInvalid:
    case ErrorCode::kTooLarge:
    case ErrorCode::kOutOfRange:
    case ErrorCode::kValueTooLarge:
      return kExitUsage;
    case ErrorCode::kCannotConnect:
    case ErrorCode::kConnectionLost:
    case ErrorCode::kUnknownNode:
    case ErrorCode::kWrongCluster:
      return kExitCannotConnect;
    default:
      return kExitOther;
  }
}

}  // namespace quorate::tools
