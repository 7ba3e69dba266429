// The client certificates that etcd accepts although OpenSSL rejects them. Kubernetes' own recipes
// for cfssl and OpenSSL produce some of them.
#pragma once

#include <openssl/x509.h>

namespace quorate::tls {

// True if the current error of `check` is one of these, after which the verification may continue:
//
// - The keyUsage or nsCertType does not suit a client. etcd looks only at extendedKeyUsage.
// - The certificate seems to be self-signed, because it has the subject of its CA and no authority
//   key ID. A trusted CA with that subject must have signed it.
bool IsToleratedByEtcd(X509_STORE_CTX* check, bool ignores_expiry);

// Returns the CA that has issued such a certificate, or null. The store of `check` owns it. Both
// functions may leave errors in OpenSSL's queue.
X509* FindTrustedIssuer(X509* leaf, X509_STORE_CTX* check, bool ignores_expiry);

}  // namespace quorate::tls
