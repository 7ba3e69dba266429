// Signs messages with the private key of a TLS certificate. A signature includes the certificate
// chain, so verifying it needs only the trusted CAs. Both functions are thread-safe.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "client/tls/certificate.h"
#include "client/tls/credentials.h"

namespace quorate::tls {

// `signer` must include a certificate. Empty if its key cannot sign.
std::optional<std::string> SignMessage(const Credentials& signer, std::string_view message);

// Accepts a signer that `verifier` would accept as a server under `policy`, and returns when its
// certificate chain expires. Costs about as much as a TLS handshake.
std::optional<Date> VerifyMessage(const Credentials& verifier, const VerifyPolicy& policy,
                                  std::string_view message, std::string_view signature);

}  // namespace quorate::tls
