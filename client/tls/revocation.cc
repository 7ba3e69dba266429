#include "client/tls/revocation.h"

#include <openssl/x509v3.h>

#include <cstddef>

namespace quorate::tls {
namespace {

bool IsSignedBy(X509_CRL* list, const X509* authority) {
  return X509_CRL_verify(list, X509_get0_pubkey(authority)) == 1;
}

// True if a trusted CA has signed `list`, and has not signed `certificate`.
bool IsOfAnotherTrustedCa(X509_CRL* list, X509* certificate, X509_STORE_CTX* check) {
  STACK_OF(X509)* const named = X509_STORE_CTX_get1_certs(check, X509_CRL_get_issuer(list));
  bool found = false;
  for (int i = 0; i < sk_X509_num(named) && !found; ++i) {
    const X509* const authority = sk_X509_value(named, i);
    found =
        IsSignedBy(list, authority) && X509_verify(certificate, X509_get0_pubkey(authority)) != 1;
  }
  sk_X509_pop_free(named, X509_free);
  return found;
}

bool NamesAnotherKey(const X509_CRL* list, X509* issuer) {
  auto* const key = static_cast<AUTHORITY_KEYID*>(
      X509_CRL_get_ext_d2i(list, NID_authority_key_identifier, nullptr, nullptr));
  const bool another = X509_check_akid(issuer, key) != X509_V_OK;
  AUTHORITY_KEYID_free(key);
  return another;
}

// Two CAs may share a name and serial numbers. A list that cannot be attributed to another CA
// applies: a damaged signature must not readmit a revoked certificate.
bool Applies(X509_CRL* list, X509* certificate, X509* issuer, X509_STORE_CTX* check) {
  if (issuer != nullptr && IsSignedBy(list, issuer)) return true;
  if (issuer != nullptr && NamesAnotherKey(list, issuer)) return false;
  return !IsOfAnotherTrustedCa(list, certificate, check);
}

// `issuer` is null at the end of the chain.
bool IsListed(X509* certificate, X509* issuer, X509_STORE_CTX* check) {
  STACK_OF(X509_CRL)* const lists =
      X509_STORE_CTX_get1_crls(check, X509_get_issuer_name(certificate));
  bool listed = false;
  for (int i = 0; i < sk_X509_CRL_num(lists) && !listed; ++i) {
    X509_CRL* const list = sk_X509_CRL_value(lists, i);
    X509_REVOKED* entry = nullptr;
    // 2 would mean that the entry has the reason removeFromCRL.
    listed = X509_CRL_get0_by_cert(list, &entry, certificate) == 1 &&
             Applies(list, certificate, issuer, check);
  }
  sk_X509_CRL_pop_free(lists, X509_CRL_free);
  return listed;
}

}  // namespace

// A root CA is exempt, because it may have given its own serial number to another certificate.
bool IsRevoked(const Chain& chain, X509_STORE_CTX* check) {
  for (std::size_t i = 0; i < chain.size(); ++i) {
    X509* const certificate = chain[i].get();
    X509* const issuer = i + 1 < chain.size() ? chain[i + 1].get() : nullptr;
    const bool is_root = i > 0 && issuer == nullptr && X509_self_signed(certificate, 0) == 1;
    if (!is_root && IsListed(certificate, issuer, check)) return true;
  }
  return false;
}

}  // namespace quorate::tls
