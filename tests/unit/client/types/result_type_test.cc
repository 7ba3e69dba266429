// Result is std::expected, and its exception has the error's text.
#include <gtest/gtest.h>

#include <exception>
#include <expected>
#include <string>
#include <type_traits>
#include <utility>

#include "client/types/errors.h"
#include "quorate/result.h"

namespace quorate::result_type_test {
namespace {

static_assert(std::is_same_v<Result<int>, std::expected<int, Error>>);
static_assert(std::is_same_v<Result<void>, std::expected<void, Error>>);

template <typename T>
Result<T> Failed() {
  return std::unexpected(internal::InvalidError("the key is empty"));
}

template <typename Exception, typename Access>
std::string TextCaughtAs(const Access& access) {
  try {
    access();
  } catch (const Exception& thrown) {
    return thrown.what();
  }
  return "nothing was thrown";
}

template <typename Access>
void ExpectThrowsTheText(const Access& access) {
  const std::string text = ToString(Failed<void>().error());
  EXPECT_TRUE(text.contains("the key is empty"));
  EXPECT_EQ(TextCaughtAs<std::bad_expected_access<Error>>(access), text);
  EXPECT_EQ(TextCaughtAs<std::bad_expected_access<void>>(access), text);
  EXPECT_EQ(TextCaughtAs<std::exception>(access), text);
}

TEST(ResultType, EveryFormOfValueThrowsTheErrorsText) {
  Result<int> number = Failed<int>();
  const Result<void> nothing = Failed<void>();
  ExpectThrowsTheText([&] { return number.value(); });
  ExpectThrowsTheText([&] { return std::as_const(number).value(); });
  ExpectThrowsTheText([] { return Failed<int>().value(); });
  ExpectThrowsTheText([&] { nothing.value(); });
  ExpectThrowsTheText([] { Failed<void>().value(); });
}

TEST(ResultType, TheExceptionKeepsItsTextWhenTheErrorIsTaken) {
  std::bad_expected_access<Error> thrown(Failed<void>().error());
  const char* const text = thrown.what();
  const Error taken = std::move(thrown.error());
  EXPECT_EQ(taken.code, ErrorCode::kInvalid);
  EXPECT_EQ(text, ToString(taken));
}

}  // namespace
}  // namespace quorate::result_type_test
