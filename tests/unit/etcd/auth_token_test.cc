#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "src/etcd_api/auth/token.h"

namespace quorate::etcd_api::auth_token_test {

using namespace std::chrono_literals;

constexpr std::chrono::sys_seconds kNow{1'800'000'000s};

TEST(AuthToken, IsValidWithItsKeyUntilItExpires) {
  const std::string user = std::string(62, 'a') + ".1";
  const std::string token = SignToken({user, kNow + 1s}, "key");
  EXPECT_EQ(ParseToken(token).value_or(TokenClaims{}).user, user);
  EXPECT_TRUE(IsValidToken(token, "key", kNow));
  EXPECT_FALSE(IsValidToken(token, "key", kNow + 1s));
  EXPECT_FALSE(IsValidToken(token, "other key", kNow));
  EXPECT_FALSE(IsValidToken(SignToken({user, kNow + 1s}, ""), "", kNow));
}

TEST(AuthToken, NeverExpiresWithoutATtl) {
  const std::string token = SignToken({std::string(64, 'a'), TokenExpiry(kNow, 0s)}, "key");
  EXPECT_TRUE(IsValidToken(token, "key", kNow + 1'000'000h));
  EXPECT_EQ(TokenExpiry(kNow, 1h), kNow + 1h);
}

TEST(AuthToken, IsInvalidAfterAnyChange) {
  const std::string token = SignToken({"anna", kNow + 1h}, "key");
  for (std::size_t i = 0; i < token.size(); ++i) {
    std::string changed = token;
    changed[i] = changed[i] == '9' ? '8' : '9';
    EXPECT_FALSE(IsValidToken(changed, "key", kNow)) << changed;
    EXPECT_FALSE(IsValidToken(token.substr(0, i), "key", kNow)) << i;
  }
  EXPECT_FALSE(ParseToken("anna.99999999999999999999.x"));
  EXPECT_FALSE(ParseToken(".."));
}

}  // namespace quorate::etcd_api::auth_token_test
