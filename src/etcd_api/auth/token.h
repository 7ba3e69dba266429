// The text of the tokens that Authenticate issues. token_authority.h says what makes one valid.
//
//   signed      v2:USER.EXPIRY.SIGNATURE.MAC, with all but the expiry in base64
//   unsigned    USER.EXPIRY.MAC, which a node signs. Only a node without TLS issues and accepts it
//
// The key of the MAC is derived from the user's password hash (Access::token_keys), so a new
// password invalidates the token.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::etcd_api {

inline constexpr std::size_t kMaxTokenBytes = 12 << 10;  // all headers together may have 16 KiB

// The parts of a token that is not yet verified.
struct TokenClaims {
  std::string user;
  std::chrono::sys_seconds expiry;
  std::string_view signature{};  // in base64. Empty in an unsigned token
};

// A `ttl` of 0 is unlimited. Use cannot extend a token, because no member stores it.
std::chrono::sys_seconds TokenExpiry(std::chrono::sys_seconds now, std::chrono::seconds ttl);

std::string FormatToken(const TokenClaims& claims, std::string_view key);
// The result refers to `token`.
std::optional<TokenClaims> ParseToken(std::string_view token);
std::string_view MacOf(std::string_view token);
bool HasValidMac(std::string_view token, std::string_view key);

}  // namespace quorate::etcd_api
