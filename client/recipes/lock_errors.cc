#include "client/recipes/lock_errors.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "client/common/utf8.h"
#include "client/recipes/calls.h"
#include "client/types/errors.h"

namespace quorate::internal {

namespace {

constexpr std::size_t kMaxQuotedHolderBytes = 100;

// An error's detail is one line of text, and the key may hold any bytes.
std::string QuoteHolder(const std::string& value) {
  std::string text = value.substr(0, kMaxQuotedHolderBytes);
  const bool is_text = FindInvalidUtf8(text) == std::string::npos;
  const auto unprintable = [is_text](unsigned char byte) {
    return byte < ' ' || byte == 0x7f || (byte > 0x7f && !is_text);
  };
  std::ranges::replace_if(text, unprintable, '?');
  return '"' + text + (text.size() < value.size() ? "...\"" : "\"");
}

}  // namespace

// A failed compare-and-set is final, but a lock may become free.
Error LockTakenError(const LockHolder& holder) {
  std::string detail = "the lock is reserved for a client that began to wait earlier";
  if (holder.found) {
    detail = "the lock is already held by " +
             (holder.value.empty() ? "an unnamed holder" : QuoteHolder(holder.value)) +
             " with fencing token " + std::to_string(holder.fencing_token);
  }
  return MakeError(ErrorCode::kCompareFailed, ErrorClass::kNotExecuted, detail,
                   holder.fencing_token);
}

Error SharedSessionEndedError() {
  return MakeError(ErrorCode::kSessionExpired, ErrorClass::kFinal,
                   "the session ended before the lock was acquired: open a new session");
}

bool IsPermanentLockError(const Error& error) {
  switch (error.code) {
    case ErrorCode::kSessionExpired:
    case ErrorCode::kTooMany:
    case ErrorCode::kCursorExpired:
      return false;
    default:
      return error.error_class == ErrorClass::kFinal || IsStopRequest(error);
  }
}

bool PreventsQueueing(const Error& error) {
  return error.code == ErrorCode::kDenied || error.code == ErrorCode::kTooLarge;
}

}  // namespace quorate::internal
