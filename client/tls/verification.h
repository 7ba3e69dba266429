// The one definition of a trusted certificate. Handshakes, open connections, signatures and a
// member's check of its own certificate all use it.
#pragma once

#include <openssl/ssl.h>

#include <compare>
#include <expected>
#include <string>

#include "client/tls/certificate.h"
#include "client/tls/certificate_file.h"

namespace quorate::tls {

struct ChainRules {
  bool of_server = false;       // the certificate's holder accepts the connection
  bool as_etcd = false;         // the exceptions of etcd_certificates.h apply
  bool ignores_expiry = false;  // of every certificate in the chain
  auto operator<=>(const ChainRules&) const = default;
};

struct ChainError {
  int code = X509_V_OK;  // X509_V_ERR_CERT_REVOKED only if nothing else is wrong
  std::string reason{};  // continues the phrase "its certificate ..."
};

// Checks the certificates that someone has presented against the CAs and the revocation lists of
// `context`. Returns the chain up to a trusted CA. `presented` must not be empty.
std::expected<Chain, ChainError> VerifyChain(SSL_CTX* context, const Chain& presented,
                                             ChainRules rules);

// The certificates that `context` presents. It must have one.
Chain OwnChain(SSL_CTX* context);

// The check of the other side's certificate in one handshake.
struct PeerCheck {
  ChainRules rules() const { return {.of_server = is_server, .as_etcd = policy.by_common_name}; }

  VerifyPolicy policy{};
  bool is_server = false;  // the other side
  Chain accepted{};        // as it was presented. Empty unless it has passed
  std::string problem{};   // why it has not, as in ChainError
};

// The application data of each SSL of `context` must then point to a PeerCheck.
void EnablePeerChecks(SSL_CTX* context);

}  // namespace quorate::tls
