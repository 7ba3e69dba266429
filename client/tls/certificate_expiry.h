// When the certificates and revocation lists of a set of credentials expire.
#pragma once

#include <chrono>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/tls/certificate.h"
#include "client/tls/credentials.h"

namespace quorate::tls {

struct Expiry {
  Date at;
  std::string name;  // the subject of a certificate, or the issuer of a revocation list
  std::chrono::seconds lifetime{0};  // 0 for a revocation list, which gets no advance warning

  Date WarningStart() const;
};

Expiry ExpiryOf(const Certificate& certificate);
// Returns the first to expire among those whose warning period has started.
std::optional<Expiry> FirstExpiring(std::span<const Expiry> expiries, Date now);

struct Expiries {
  Expiry own;  // of this side's certificate
  Date chain;  // earliest in its chain, after which peers reject it
  // The chain's CAs and all other trusted ones, which may have signed clients, earliest first. A
  // CA certificate that was reissued with the same name and key counts with its latest date.
  std::vector<Expiry> authorities{};
  std::optional<Expiry> crl{};  // the earliest nextUpdate of a revocation list
};

// `credentials` must include a certificate of their own.
Expiries FindExpiries(const Credentials& credentials);

// Returns the warning for a client whose certificate in `file` expires soon or has expired.
std::optional<std::string> ExpiryWarning(const Certificate& certificate, const std::string& file,
                                         Date now);

}  // namespace quorate::tls
