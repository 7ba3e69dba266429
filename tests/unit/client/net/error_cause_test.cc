#include "client/net/error_cause.h"

#include <gtest/gtest.h>

#include <string>

namespace quorate::internal::error_cause_test {

ErrorCause Decode(wire::Code code, const std::string& message, int cause = wire::CAUSE_NONE) {
  wire::Error error;
  error.set_code(code);
  error.set_message(message);
  error.set_cause(static_cast<wire::Cause>(cause));
  return DecodeCause(error);
}

TEST(ErrorCause, ComesFromTheFieldWhateverTheMessageSays) {
  EXPECT_EQ(Decode(wire::DENIED, "authentication failed", wire::CAUSE_PASSWORD_REQUIRED),
            ErrorCause::kPasswordRequired);
  EXPECT_EQ(Decode(wire::DENIED, "authentication failed", 200), ErrorCause::kNone);
}

TEST(ErrorCause, ComesFromTheMessageOfAnOlderNode) {
  EXPECT_EQ(Decode(wire::DENIED, "authentication required: present a client certificate"),
            ErrorCause::kAuthenticationRequired);
  EXPECT_EQ(Decode(wire::DENIED, "authentication failed for user a"),
            ErrorCause::kAuthenticationFailed);
  EXPECT_EQ(Decode(wire::INVALID, "duplicate key: a branch cannot put a key twice"),
            ErrorCause::kDuplicateKey);
  EXPECT_EQ(Decode(wire::TOO_MANY, "its limit of 2 client connections (--max-connections)"),
            ErrorCause::kConnectionLimit);
  EXPECT_EQ(Decode(wire::DENIED, "user a does not have permission"), ErrorCause::kNone);
  EXPECT_EQ(Decode(wire::INVALID, "authentication failed"), ErrorCause::kNone);
}

}  // namespace quorate::internal::error_cause_test
