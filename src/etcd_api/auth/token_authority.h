// Issues and verifies tokens. A backup contains the key of a token's MAC, so the issuing member
// also signs the token with its TLS key. Every member verifies that against the cluster's CAs, and
// none has to store a token or share a secret.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "src/etcd_api/auth/token.h"
#include "src/etcd_api/rpc/node.h"

namespace quorate::etcd_api {

// A node without TLS, such as that of --dev, uses unsigned tokens. `key` is the user's
// Access::token_keys.
class TokenAuthority {
 public:
  explicit TokenAuthority(const Node& node) : node_(node) {}

  // Empty if the node's key cannot sign, or its certificate chain does not fit into a token.
  std::optional<std::string> Issue(const std::string& user, std::string_view key,
                                   std::chrono::sys_seconds now);
  // `claims` are those of `token`. Only the first use of a token costs more than an HMAC.
  bool IsValid(std::string_view token, const TokenClaims& claims, std::string_view key,
               std::chrono::sys_seconds now);

 private:
  void RefreshCredentials();
  std::chrono::sys_seconds VerifySignature(const TokenClaims& claims, std::string_view key) const;

  const Node& node_;
  std::shared_ptr<const tls::Credentials> credentials_;  // on which both caches are based
  // By the unsigned token, so that a burst of logins needs one signature a second.
  std::map<std::string, std::string> issued_;
  // By the MAC, until when the token's signature is valid.
  std::map<std::string, std::chrono::sys_seconds, std::less<>> verified_;
};

}  // namespace quorate::etcd_api
