#include "src/etcd_api/auth/token_authority.h"

#include <cstddef>
#include <utility>

#include "client/tls/signature.h"
#include "src/format/base64.h"

namespace quorate::etcd_api {
namespace {

constexpr std::size_t kMaxIssuedTokens = 256;
constexpr std::size_t kMaxVerifiedTokens = 16'384;  // about 2 MiB

}  // namespace

// The signature covers the unsigned token, including its MAC. The holder of a backup therefore
// cannot reuse a signature with the key of a later password.
std::optional<std::string> TokenAuthority::Issue(const std::string& user, std::string_view key,
                                                 std::chrono::sys_seconds now) {
  const std::chrono::sys_seconds expiry = TokenExpiry(now, node_.token_ttl);
  std::string unsigned_token = FormatToken({user, expiry}, key);
  RefreshCredentials();
  if (credentials_ == nullptr) return unsigned_token;
  if (const auto found = issued_.find(unsigned_token); found != issued_.end()) return found->second;
  const auto signature = tls::SignMessage(*credentials_, unsigned_token);
  if (!signature) return std::nullopt;
  std::string token = FormatToken({user, expiry, EncodeBase64(*signature)}, key);
  if (token.size() > kMaxTokenBytes) return std::nullopt;
  if (issued_.size() >= kMaxIssuedTokens) issued_.clear();
  issued_.emplace(std::move(unsigned_token), token);
  return token;
}

// The MAC comes first, so that a stranger causes no public-key operation.
bool TokenAuthority::IsValid(std::string_view token, const TokenClaims& claims,
                             std::string_view key, std::chrono::sys_seconds now) {
  if (now >= claims.expiry || !HasValidMac(token, key)) return false;
  RefreshCredentials();
  if (claims.signature.empty()) return credentials_ == nullptr;
  const std::string_view mac = MacOf(token);
  const auto entry = verified_.lower_bound(mac);
  if (entry != verified_.end() && entry->first == mac) return now < entry->second;
  const std::chrono::sys_seconds valid_until = VerifySignature(claims, key);
  if (now >= valid_until) return false;          // not cached: the certificate may yet become valid
  if (verified_.size() >= kMaxVerifiedTokens) {  // the next MAC is a random choice
    verified_.erase(entry == verified_.end() ? verified_.begin() : entry);
  }
  verified_.emplace(mac, valid_until);
  return true;
}

// Reloaded files may have another key, other CAs or new revocations.
void TokenAuthority::RefreshCredentials() {
  auto current = node_.credentials();
  if (current == credentials_) return;
  credentials_ = std::move(current);
  issued_.clear();
  verified_.clear();
}

// Returns a time in the past unless a member of this cluster made the signature.
std::chrono::sys_seconds TokenAuthority::VerifySignature(const TokenClaims& claims,
                                                         std::string_view key) const {
  if (credentials_ == nullptr) return {};
  const auto signature = DecodeBase64(claims.signature);
  const auto& own = credentials_->own_certificate();
  if (!signature || !own || !own->identity) return {};
  return tls::VerifyMessage(*credentials_, {.cluster = own->identity->cluster},
                            FormatToken({claims.user, claims.expiry}, key), *signature)
      .value_or(tls::Date());
}

}  // namespace quorate::etcd_api
