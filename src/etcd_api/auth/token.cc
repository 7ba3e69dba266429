#include "src/etcd_api/auth/token.h"

#include <charconv>
#include <cstdint>
#include <system_error>
#include <utility>

#include "client/tls/password.h"
#include "src/format/base64.h"

namespace quorate::etcd_api {
namespace {

constexpr std::string_view kSignedTokenPrefix = "v2:";

// Removes the last dot and the field after it, and returns that field. Empty without a dot.
std::string_view TakeLastField(std::string_view& text) {
  const std::size_t dot = text.rfind('.');
  if (dot == std::string_view::npos) return {};
  return std::exchange(text, text.substr(0, dot)).substr(dot + 1);
}

}  // namespace

std::chrono::sys_seconds TokenExpiry(std::chrono::sys_seconds now, std::chrono::seconds ttl) {
  return ttl.count() == 0 ? std::chrono::sys_seconds::max() : now + ttl;
}

std::string FormatToken(const TokenClaims& claims, std::string_view key) {
  const bool is_signed = !claims.signature.empty();
  std::string text =
      is_signed ? std::string(kSignedTokenPrefix) + EncodeBase64(claims.user) : claims.user;
  text.append(".").append(std::to_string(claims.expiry.time_since_epoch().count()));
  if (is_signed) text.append(".").append(claims.signature);
  return text + '.' + EncodeBase64(tls::Hmac(key, text));
}

// A user name may contain dots, so the token is split from its end.
std::optional<TokenClaims> ParseToken(std::string_view token) {
  if (token.size() > kMaxTokenBytes || TakeLastField(token).empty()) return std::nullopt;
  const bool is_signed = token.starts_with(kSignedTokenPrefix);
  const std::string_view signature = is_signed ? TakeLastField(token) : "";
  const std::string_view expiry = TakeLastField(token);
  std::int64_t seconds = 0;
  const char* const end = expiry.data() + expiry.size();
  const auto parsed = std::from_chars(expiry.data(), end, seconds);
  if (parsed.ec != std::errc() || parsed.ptr != end) return std::nullopt;
  std::optional<std::string> user =
      is_signed ? DecodeBase64(token.substr(kSignedTokenPrefix.size())) : std::string(token);
  if (!user) return std::nullopt;
  return TokenClaims{.user = *std::move(user),
                     .expiry = std::chrono::sys_seconds(std::chrono::seconds(seconds)),
                     .signature = signature};
}

std::string_view MacOf(std::string_view token) {
  return TakeLastField(token);
}

bool HasValidMac(std::string_view token, std::string_view key) {
  const std::string_view mac = TakeLastField(token);
  return !key.empty() && tls::ConstantTimeEquals(mac, EncodeBase64(tls::Hmac(key, token)));
}

}  // namespace quorate::etcd_api
