#include "client/tls/etcd_certificates.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <ctime>

namespace quorate::tls {
namespace {

constexpr int kMinSignatureBits = 112;  // excludes MD5 and SHA-1

// OpenSSL reports all usages for a certificate without the extension.
bool AllowsClients(X509* certificate) {
  return (X509_get_extended_key_usage(certificate) & (XKU_SSL_CLIENT | XKU_ANYEKU)) != 0;
}

bool IsValidNow(const X509* certificate) {
  const std::time_t now = std::time(nullptr);
  const int start = ASN1_TIME_cmp_time_t(X509_get0_notBefore(certificate), now);  // -2: malformed
  return (start == -1 || start == 0) &&
         ASN1_TIME_cmp_time_t(X509_get0_notAfter(certificate), now) > 0;
}

// OpenSSL goes on to check the leaf alone, so all checks that involve the CA are here. A CA with
// name constraints does not qualify.
bool IsIssuedBy(X509* leaf, X509* authority) {
  int bits = 0;
  return X509_check_ca(authority) != 0 && AllowsClients(authority) && IsValidNow(authority) &&
         X509_get_ext_by_NID(authority, NID_name_constraints, -1) < 0 &&
         X509_get_signature_info(leaf, nullptr, nullptr, &bits, nullptr) == 1 &&
         bits >= kMinSignatureBits && X509_verify(leaf, X509_get0_pubkey(authority)) == 1;
}

bool IsIssuedByTrustedCa(X509* leaf, X509_STORE_CTX* check) {
  ERR_set_mark();  // a signature that does not match is not an error of this connection
  STACK_OF(X509)* const named = X509_STORE_CTX_get1_certs(check, X509_get_issuer_name(leaf));
  bool found = false;
  for (int i = 0; i < sk_X509_num(named) && !found; ++i) {
    found = IsIssuedBy(leaf, sk_X509_value(named, i));
  }
  sk_X509_pop_free(named, X509_free);
  ERR_pop_to_mark();
  return found;
}

}  // namespace

bool IsToleratedByEtcd(X509_STORE_CTX* check) {
  X509* const certificate = X509_STORE_CTX_get_current_cert(check);
  const bool is_leaf = X509_STORE_CTX_get_error_depth(check) == 0;
  switch (X509_STORE_CTX_get_error(check)) {
    case X509_V_ERR_INVALID_PURPOSE:
      return AllowsClients(certificate) && (is_leaf || X509_check_ca(certificate) != 0);
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
      return is_leaf && IsIssuedByTrustedCa(certificate, check);
    default:
      return false;
  }
}

}  // namespace quorate::tls
