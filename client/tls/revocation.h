// Checks certificates against the revocation lists (CRLs) in the CA file.
#pragma once

#include <openssl/x509.h>

#include "client/tls/certificate_file.h"

namespace quorate::tls {

// True if a list in the store of `check` has the first certificate of a verified chain, or one of
// its intermediate CAs. It may leave errors in OpenSSL's queue.
//
// It replaces X509_V_FLAG_CRL_CHECK, which consults only one list and rejects every certificate if
// that list is missing, outdated, out of scope or signed by another CA of the same name. Here all
// lists count, whatever their dates and scope, and affect only the certificates on them.
bool IsRevoked(const Chain& chain, X509_STORE_CTX* check);

}  // namespace quorate::tls
