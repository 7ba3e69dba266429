// client/types: the code behind the public value types, and small helpers without I/O. Reading
// order: errors.h, result.cc, level.h, token.cc, seen.h, anchors.h, boot_clock.h.
//
// Errors that this library finds itself, and what codes say about execution.
#pragma once

#include <cstdint>
#include <exception>
#include <memory>
#include <string>
#include <utility>

#include "quorate/result.h"

namespace quorate::internal {

[[gnu::cold]] inline Error MakeError(ErrorCode code, ErrorClass error_class, std::string detail,
                                     std::uint64_t have = 0, std::uint64_t want = 0) {
  Error error;
  error.code = code;
  error.error_class = error_class;
  error.detail = std::move(detail);
  error.have = have;
  error.want = want;
  return error;
}

// The reason type of the client's validators. The Error is on the heap because it is large, and
// several validators run for every call.
using ErrorPtr = std::unique_ptr<Error>;

// The failed result of a validator that returns Validation<ErrorPtr>.
inline std::unexpected<ErrorPtr> Rejected(Error error) {
  return std::unexpected(std::make_unique<Error>(std::move(error)));
}

inline Error InvalidError(std::string detail) {
  return MakeError(ErrorCode::kInvalid, ErrorClass::kFinal, std::move(detail));
}

// The message of the exception that is being handled. Call this only from a catch block.
inline std::string DescribeCurrentException() {
  try {
    throw;
  } catch (const std::exception& exception) {
    return exception.what();
  } catch (...) {
    return "an exception that is not a std::exception";
  }
}

// Whether a background activity should stop instead of repeating the request.
inline bool IsPermanent(const Error& error) {
  return error.error_class == ErrorClass::kFinal || error.password_rejected();
}

// Whether a node could not serve the request because its database is corrupt. Asking that node
// again does not help until it is repaired.
inline bool IsCausedByCorruption(const Error& error) {
  return error.because == ErrorCode::kInternal;
}

// The command went through the log and had this outcome, the same however often it is asked.
inline bool IsResultOfExecution(const Error& error) {
  const ErrorCode code = error.code;
  return code == ErrorCode::kCompareFailed || code == ErrorCode::kNotANumber ||
         code == ErrorCode::kOutOfRange || code == ErrorCode::kValueTooLarge ||
         error.because == ErrorCode::kLockLost;
}

}  // namespace quorate::internal
