#include <gtest/gtest.h>

#include <string>

#include "client/types/errors.h"
#include "src/etcd_api/rpc/status.h"

namespace quorate::etcd_api::error_table_test {

Status Translate(ErrorCode code, ErrorClass error_class = ErrorClass::kFinal,
                 ErrorCause cause = ErrorCause::kNone) {
  Error error = internal::MakeError(code, error_class, "why");
  error.cause = cause;
  return ToStatus(error);
}

TEST(ErrorTable, UsesTheTextsThatClientsCompare) {
  const struct {
    ErrorCode error;
    int code;
    std::string text;
  } cases[] = {
      {ErrorCode::kCompacted, 11, "mvcc: required revision has been compacted"},
      {ErrorCode::kFutureToken, 11, "mvcc: required revision is a future revision"},
      {ErrorCode::kLeaseNotFound, 5, "requested lease not found"},
      {ErrorCode::kLeaseExists, 9, "lease already exists"},
      {ErrorCode::kTooLarge, 3, "request is too large"},
      {ErrorCode::kKeyNotFound, 3, "key not found"},
      {ErrorCode::kNoLeader, 14, "no leader"},
      {ErrorCode::kNoQuorum, 14, "no leader"},
      {ErrorCode::kStale, 14, "no leader"},
      {ErrorCode::kOverloaded, 8, "too many requests"},
      {ErrorCode::kDiskFull, 8, "mvcc: database space exceeded"},
      {ErrorCode::kDenied, 7, "permission denied"},
  };
  for (const auto& [error, code, text] : cases) {
    const Status status = Translate(error);
    EXPECT_EQ(static_cast<int>(status.code), code) << text;
    EXPECT_EQ(status.message, "etcdserver: " + text);
    EXPECT_NE(status.detail.find("why"), std::string::npos) << text;
  }
}

TEST(ErrorTable, NoErrorMakesAClientRepeatAWriteThatMayHaveBeenApplied) {
  for (int number = 0; number < 1100; ++number) {
    const auto code = static_cast<ErrorCode>(number);
    const Status unknown = Translate(code, ErrorClass::kUnknown, ErrorCause::kAuthenticationFailed);
    EXPECT_EQ(unknown.code, Code::kUnavailable) << number;
    EXPECT_EQ(unknown.message, "etcdserver: request timed out") << number;
    const Code known = Translate(code).code;
    EXPECT_TRUE(known != Code::kOk && known != Code::kCancelled && known != Code::kDeadlineExceeded)
        << number;
  }
}

TEST(ErrorTable, AsksClientsToAuthenticate) {
  EXPECT_EQ(Translate(ErrorCode::kDenied, ErrorClass::kFinal, ErrorCause::kAuthenticationRequired)
                .message,
            "etcdserver: user name is empty");
  EXPECT_EQ(
      Translate(ErrorCode::kDenied, ErrorClass::kFinal, ErrorCause::kAuthenticationFailed).message,
      "etcdserver: invalid auth token");
}

}  // namespace quorate::etcd_api::error_table_test
