// The tokens that Authenticate issues, in the form USER.EXPIRY.MAC. The key of the MAC is derived
// from the user's password hash (Access::token_keys). Every member can therefore verify a token
// without storing it, and a new password invalidates it.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::etcd_api {

// The parts of a token that is not yet verified.
struct TokenClaims {
  std::string user;
  std::chrono::sys_seconds expiry;
};

// A `ttl` of 0 is unlimited. Use cannot extend a token, because no member stores it.
std::chrono::sys_seconds TokenExpiry(std::chrono::sys_seconds now, std::chrono::seconds ttl);

std::string SignToken(const TokenClaims& claims, std::string_view key);
std::optional<TokenClaims> ParseToken(std::string_view token);
// True if `token` is signed with `key` and has not expired.
bool IsValidToken(std::string_view token, std::string_view key, std::chrono::sys_seconds now);

}  // namespace quorate::etcd_api
