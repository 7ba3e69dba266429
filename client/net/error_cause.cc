#include "client/net/error_cause.h"

#include <string_view>

#include "client/common/denial.h"

namespace quorate::internal {
namespace {

static_assert(static_cast<int>(ErrorCause::kResultLimit) == wire::Cause_MAX,
              "ErrorCause must have the values of wire::Cause");

struct OlderMessage {
  wire::Code code;
  std::string_view phrase;
  ErrorCause cause;
};

constexpr OlderMessage kOlderMessages[] = {
    {wire::DENIED, kAuthenticationRequiredText, ErrorCause::kAuthenticationRequired},
    {wire::DENIED, kAuthenticationFailedText, ErrorCause::kAuthenticationFailed},
    {wire::INVALID, "duplicate key", ErrorCause::kDuplicateKey},
    {wire::TOO_MANY, "(--max-connections)", ErrorCause::kConnectionLimit},
};

}  // namespace

bool IsOlderLockout(const wire::Error& error) {
  return error.code() == wire::DENIED &&
         error.message().find("failed authentication attempts") != std::string::npos;
}

ErrorCause DecodeCause(const wire::Error& error) {
  if (!wire::Cause_IsValid(error.cause())) return ErrorCause::kNone;  // from a later release
  if (error.cause() != wire::CAUSE_NONE) return static_cast<ErrorCause>(error.cause());
  for (const OlderMessage& older : kOlderMessages) {
    if (error.code() == older.code && error.message().find(older.phrase) != std::string::npos) {
      return older.cause;
    }
  }
  return ErrorCause::kNone;
}

}  // namespace quorate::internal
