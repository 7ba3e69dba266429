// Checks certificates against the revocation lists (CRLs) in the CA file, and against its changes.
#pragma once

#include <openssl/x509.h>

namespace quorate::tls {

// An OpenSSL verification callback that rejects a certificate if a CRL lists it, or one of the
// intermediate CAs in its chain.
//
// It replaces X509_V_FLAG_CRL_CHECK, which consults only one list and rejects every certificate if
// that list is missing, outdated, out of scope or signed by another CA of the same name. Here all
// lists count, whatever their dates and scope, and affect only the certificates on them.
int RevocationCallback(int preverified, X509_STORE_CTX* check);

// Applies the same rule to a chain that was verified earlier.
bool IsRevoked(const STACK_OF(X509) * chain, X509_STORE& trusted);

// True if `trusted` has a certificate with the name and the key of one in a chain that was verified
// earlier. A CA that was only reissued therefore still counts.
bool HasTrustAnchor(const STACK_OF(X509) * chain, X509_STORE& trusted);

}  // namespace quorate::tls
