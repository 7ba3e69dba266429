// The cause of an error that a node has sent.
#include <gtest/gtest.h>

#include <string>

#include "client/net/codec.h"

namespace quorate::internal::error_cause_test {

ErrorCause Decode(wire::Code code, const std::string& message, int cause = wire::CAUSE_NONE) {
  wire::Error error;
  error.set_code(code);
  error.set_message(message);
  error.set_cause(static_cast<wire::Cause>(cause));
  return ToError(error, /*is_write=*/false).cause;
}

TEST(ErrorCause, ComesFromTheFieldWhateverTheMessageSays) {
  EXPECT_EQ(Decode(wire::DENIED, "authentication failed", wire::CAUSE_PASSWORD_REQUIRED),
            ErrorCause::kPasswordRequired);
  EXPECT_EQ(Decode(wire::DENIED, "authentication failed", 200), ErrorCause::kNone);
  EXPECT_EQ(Decode(wire::DENIED, "authentication failed"), ErrorCause::kNone);
}

}  // namespace quorate::internal::error_cause_test
