// What the error of a write says about earlier calls with the same idempotency key. Any process may
// have made such a call, so no client can know that its own call is the first.
#pragma once

#include <string_view>

#include "quorate/result.h"

namespace quorate::internal {

inline constexpr std::string_view kEarlierCallText =
    "; an earlier attempt with this idempotency key may have been applied, or may still be";

// Whether every call with the same key and the same write ends with this error.
inline bool HoldsForAllCalls(const Error& error) {
  switch (error.code) {
    // The cluster stores these results under the key.
    case ErrorCode::kCompareFailed:
    case ErrorCode::kNotANumber:
    case ErrorCode::kOutOfRange:
    case ErrorCode::kValueTooLarge:
    case ErrorCode::kLeaseNotFound:
    case ErrorCode::kLeaseExists:
    case ErrorCode::kKeyNotFound:
    case ErrorCode::kCompacted:
    case ErrorCode::kFutureToken:
    // These are either stored too, or follow from the request itself.
    case ErrorCode::kInvalid:
      return true;
    case ErrorCode::kTooLarge:
      return error.cause != ErrorCause::kResultLimit;  // an earlier limit may have been higher
    // A cluster never loses a feature. A failed handshake, which is not final, says nothing about
    // the connections of other clients.
    case ErrorCode::kUnsupported:
      return error.error_class == ErrorClass::kFinal && error.cause != ErrorCause::kTls;
    default:
      return false;
  }
}

// For an error that says nothing about other calls with its key. A final error stays final, so that
// retry loops still end.
inline void MarkEarlierCallUnknown(Error& error) {
  if (error.maybe_applied()) return;
  error.earlier_call_unknown = true;
  if (error.error_class == ErrorClass::kNotExecuted) error.error_class = ErrorClass::kUnknown;
  error.detail += kEarlierCallText;
}

// Extends the error of one call to all calls with its key.
inline void IncludeEarlierCalls(Error& error) {
  if (!HoldsForAllCalls(error)) MarkEarlierCallUnknown(error);
}

// The class that the error had before IncludeEarlierCalls().
inline ErrorClass ClassOfOwnCall(const Error& error) {
  const bool changed = error.earlier_call_unknown && error.error_class == ErrorClass::kUnknown;
  return changed ? ErrorClass::kNotExecuted : error.error_class;
}

}  // namespace quorate::internal
