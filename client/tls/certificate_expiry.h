// When the certificates and revocation lists of a set of credentials expire.
#pragma once

#include <optional>
#include <string>

#include "client/tls/certificate.h"
#include "client/tls/credentials.h"

namespace quorate::tls {

struct Expiry {
  Date at;
  std::string name;  // of the CA
};

struct Expiries {
  Date own;    // of this side's certificate
  Date chain;  // earliest in its chain, after which peers reject it
  // The earliest of the chain's CAs and all other trusted ones, which may have signed clients. A
  // CA certificate that was reissued with the same name and key counts with its latest date.
  std::optional<Expiry> ca{};
  std::optional<Expiry> crl{};  // the earliest nextUpdate of a revocation list
};

// `credentials` must include a certificate of their own.
Expiries FindExpiries(const Credentials& credentials);

// Returns the warning for a client whose certificate in `file` expires soon or has expired.
std::optional<std::string> ExpiryWarning(const Certificate& certificate, const std::string& file,
                                         Date now);

}  // namespace quorate::tls
