// What the error of a write with an idempotency key says about earlier calls with that key.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>

#include "tests/support/client_test_util.h"

namespace quorate::keyed_errors_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using testing::FakeRequest;
using testing::FakeSession;

class KeyedErrors : public ::testing::Test {
 protected:
  Error PutError(const char* key) {
    return client_.Put("k", "v", {.idempotency_key = key}).error();
  }

  std::atomic<wire::Code> code_ = wire::DENIED;
  std::atomic<wire::Cause> cause_ = wire::CAUSE_NONE;
  testing::FakeNode node_{{.id = 1}, [this](FakeSession& session, const FakeRequest& request) {
                            wire::ReplyHeader header;
                            header.mutable_error()->set_code(code_);
                            header.mutable_error()->set_cause(cause_);
                            session.Reply(request, header);
                          }};
  Client client_{testing::At({node_.address()}).Timeout(60s)};
};

TEST_F(KeyedErrors, AFinalRejectionStaysFinalButRulesNothingOut) {
  for (const wire::Code code : {wire::DENIED, wire::TOO_MANY, wire::SESSION_EXPIRED}) {
    code_ = code;
    const Error error = PutError("key");
    EXPECT_TRUE(error.maybe_applied() && error.earlier_call_unknown) << code;
    EXPECT_EQ(error.error_class, ErrorClass::kFinal) << code;
    EXPECT_FALSE(PutError("").maybe_applied()) << code;
  }
}

TEST_F(KeyedErrors, AStoredResultRulesOutAnEffect) {
  for (const wire::Code code :
       {wire::COMPARE_FAILED, wire::NOT_A_NUMBER, wire::OUT_OF_RANGE, wire::VALUE_TOO_LARGE,
        wire::LEASE_NOT_FOUND, wire::LEASE_EXISTS, wire::KEY_NOT_FOUND, wire::COMPACTED,
        wire::FUTURE_TOKEN, wire::INVALID, wire::TOO_LARGE}) {
    code_ = code;
    EXPECT_FALSE(PutError("key").maybe_applied()) << code;
  }
}

TEST_F(KeyedErrors, AResultLimitRulesNothingOut) {
  code_ = wire::TOO_LARGE;
  cause_ = wire::CAUSE_RESULT_LIMIT;
  EXPECT_TRUE(PutError("key").maybe_applied());
  EXPECT_FALSE(PutError("").maybe_applied());
}

TEST_F(KeyedErrors, ACallThatWasNeverSentRulesNothingOut) {
  const Error late = client_.Put("k", "v", {.timeout = -1ms, .idempotency_key = "key"}).error();
  EXPECT_EQ(late.error_class, ErrorClass::kUnknown);
  EXPECT_TRUE(late.earlier_call_unknown);
  client_.Close();
  EXPECT_TRUE(PutError("key").maybe_applied());
  EXPECT_EQ(PutError("key").error_class, ErrorClass::kFinal);
}

TEST_F(KeyedErrors, AKeepAliveIgnoresItsKey) {
  EXPECT_FALSE(client_.RenewLease(7, {.idempotency_key = "key"}).error().maybe_applied());
}

}  // namespace
}  // namespace quorate::keyed_errors_test
