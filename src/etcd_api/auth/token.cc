#include "src/etcd_api/auth/token.h"

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <system_error>

#include "client/tls/password.h"
#include "src/format/base64.h"

namespace quorate::etcd_api {
namespace {

constexpr std::size_t kMaxTokenBytes = 160;

}  // namespace

std::chrono::sys_seconds TokenExpiry(std::chrono::sys_seconds now, std::chrono::seconds ttl) {
  return ttl.count() == 0 ? std::chrono::sys_seconds::max() : now + ttl;
}

std::string SignToken(const TokenClaims& claims, std::string_view key) {
  const std::string text =
      claims.user + '.' + std::to_string(claims.expiry.time_since_epoch().count());
  return text + '.' + EncodeBase64(tls::Hmac(key, text));
}

// A user name may contain dots, so the token is split from its end.
std::optional<TokenClaims> ParseToken(std::string_view token) {
  if (token.size() > kMaxTokenBytes) return std::nullopt;
  const std::string_view text = token.substr(0, token.rfind('.'));
  const std::size_t dot = text.rfind('.');
  if (dot == std::string_view::npos) return std::nullopt;
  std::int64_t seconds = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data() + dot + 1, end, seconds);
  if (parsed.ec != std::errc() || parsed.ptr != end) return std::nullopt;
  return TokenClaims{.user = std::string(text.substr(0, dot)),
                     .expiry = std::chrono::sys_seconds(std::chrono::seconds(seconds))};
}

bool IsValidToken(std::string_view token, std::string_view key, std::chrono::sys_seconds now) {
  const auto claims = ParseToken(token);
  return claims && !key.empty() && now < claims->expiry &&
         tls::ConstantTimeEquals(token, SignToken(*claims, key));
}

}  // namespace quorate::etcd_api
