#include "client/tls/etcd_certificates.h"

#include <openssl/x509v3.h>

#include <ctime>

namespace quorate::tls {
namespace {

constexpr int kMinSignatureBits = 112;  // excludes MD5 and SHA-1

// OpenSSL reports all usages for a certificate without the extension.
bool AllowsClients(X509* certificate) {
  return (X509_get_extended_key_usage(certificate) & (XKU_SSL_CLIENT | XKU_ANYEKU)) != 0;
}

bool IsValidNow(const X509* certificate, bool ignores_expiry) {
  const std::time_t now = std::time(nullptr);
  const int start = ASN1_TIME_cmp_time_t(X509_get0_notBefore(certificate), now);  // -2: malformed
  return (start == -1 || start == 0) &&
         (ignores_expiry || ASN1_TIME_cmp_time_t(X509_get0_notAfter(certificate), now) > 0);
}

// OpenSSL goes on to check the leaf alone, so all checks that involve the CA are here. A CA with
// name constraints does not qualify.
bool IsIssuedBy(X509* leaf, X509* authority) {
  int bits = 0;
  return X509_check_ca(authority) != 0 && AllowsClients(authority) &&
         X509_get_ext_by_NID(authority, NID_name_constraints, -1) < 0 &&
         X509_get_signature_info(leaf, nullptr, nullptr, &bits, nullptr) == 1 &&
         bits >= kMinSignatureBits && X509_verify(leaf, X509_get0_pubkey(authority)) == 1;
}

}  // namespace

X509* FindTrustedIssuer(X509* leaf, X509_STORE_CTX* check, bool ignores_expiry) {
  STACK_OF(X509)* const named = X509_STORE_CTX_get1_certs(check, X509_get_issuer_name(leaf));
  X509* found = nullptr;
  for (int i = 0; i < sk_X509_num(named) && found == nullptr; ++i) {
    X509* const authority = sk_X509_value(named, i);
    if (IsValidNow(authority, ignores_expiry) && IsIssuedBy(leaf, authority)) found = authority;
  }
  sk_X509_pop_free(named, X509_free);
  return found;
}

bool IsToleratedByEtcd(X509_STORE_CTX* check, bool ignores_expiry) {
  X509* const certificate = X509_STORE_CTX_get_current_cert(check);
  const bool is_leaf = X509_STORE_CTX_get_error_depth(check) == 0;
  switch (X509_STORE_CTX_get_error(check)) {
    case X509_V_ERR_INVALID_PURPOSE:
      return AllowsClients(certificate) && (is_leaf || X509_check_ca(certificate) != 0);
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
      return is_leaf && FindTrustedIssuer(certificate, check, ignores_expiry) != nullptr;
    default:
      return false;
  }
}

}  // namespace quorate::tls
