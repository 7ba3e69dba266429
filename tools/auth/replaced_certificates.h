// Remembers the certificates that renewals have replaced. They stay valid until they expire, so a
// revocation of their name must include them. `path` is DIRECTORY/NAME, and the file is
// NAME.replaced.
#pragma once

#include <openssl/x509.h>

#include <string>

#include "client/common/quantity.h"
#include "tools/auth/pem_files.h"

namespace quorate::tools {

// The result is empty if the certificate was never renewed.
Parsed<OwnedPemEntries> ReadReplacedCertificates(const std::string& path);

// Also forgets those that have expired. Returns an error message, or an empty string on success.
std::string AddReplacedCertificate(const std::string& path, const X509& certificate);

}  // namespace quorate::tools
