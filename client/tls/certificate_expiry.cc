#include "client/tls/certificate_expiry.h"

#include <openssl/err.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "client/common/expiry.h"

namespace quorate::tls {
namespace {

Expiry ExpiryOfAuthority(const X509* authority, const CertificateFile& trusted) {
  Expiry expiry = ExpiryOf(Describe(*authority));
  for (const SharedCertificate& certificate : trusted.certificates) {
    const X509* const other = certificate.get();
    const bool same = X509_subject_name_cmp(authority, other) == 0 &&
                      EVP_PKEY_eq(X509_get0_pubkey(authority), X509_get0_pubkey(other)) == 1;
    if (!same) continue;
    Expiry reissued = ExpiryOf(Describe(*other));
    if (reissued.at > expiry.at) expiry = std::move(reissued);
  }
  return expiry;
}

// Returns the expiries of the CAs in this side's chain, even if one of them has expired.
std::vector<Expiry> ExpiriesOfChain(SSL_CTX* context, const CertificateFile& trusted) {
  STACK_OF(X509)* intermediates = nullptr;
  SSL_CTX_get0_chain_certs(context, &intermediates);
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(X509_STORE_CTX_new(),
                                                                              &X509_STORE_CTX_free);
  X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(context),
                      SSL_CTX_get0_certificate(context), intermediates);
  X509_verify_cert(check.get());  // builds the chain before it checks dates
  const STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(check.get());
  std::vector<Expiry> expiries;
  for (int i = 1; i < sk_X509_num(chain); ++i) {
    expiries.push_back(ExpiryOfAuthority(sk_X509_value(chain, i), trusted));
  }
  return expiries;
}

void KeepEarlier(std::optional<Expiry>& earliest, Expiry expiry) {
  if (!earliest || expiry.at < earliest->at) earliest = std::move(expiry);
}

}  // namespace

Date Expiry::WarningStart() const {
  return at - ExpiryWarningPeriod(lifetime);
}

Expiry ExpiryOf(const Certificate& certificate) {
  return {.at = certificate.not_after,
          .name = certificate.subject,
          .lifetime = certificate.not_after - certificate.not_before};
}

std::optional<Expiry> FirstExpiring(std::span<const Expiry> expiries, Date now) {
  std::optional<Expiry> first;
  for (const Expiry& expiry : expiries) {
    if (now > expiry.WarningStart()) KeepEarlier(first, expiry);
  }
  return first;
}

Expiries FindExpiries(const Credentials& credentials) {
  SSL_CTX* const context = credentials.context();
  const CertificateFile& trusted = credentials.authority();
  const Expiry own = ExpiryOf(Describe(*SSL_CTX_get0_certificate(context)));
  Expiries found{.own = own, .chain = own.at, .authorities = ExpiriesOfChain(context, trusted)};
  for (const Expiry& expiry : found.authorities) found.chain = std::min(found.chain, expiry.at);
  for (const SharedCertificate& authority : trusted.certificates) {
    found.authorities.push_back(ExpiryOfAuthority(authority.get(), trusted));
  }
  std::ranges::sort(found.authorities, {}, &Expiry::at);
  for (const SharedList& list : trusted.lists) {
    RevocationList described = Describe(*list);
    if (!described.next_update) continue;
    KeepEarlier(found.crl, {*described.next_update, std::move(described.issuer)});
  }
  ERR_clear_error();
  return found;
}

std::optional<std::string> ExpiryWarning(const Certificate& certificate, const std::string& file,
                                         Date now) {
  if (now <= ExpiryOf(certificate).WarningStart()) return std::nullopt;
  const std::chrono::seconds left = certificate.not_after - now;
  return "the client certificate " + file + " " + DescribeTimeToExpiry(left) + " (" +
         FormatDate(certificate.not_after) + "). Renew it, or new connections will fail";
}

}  // namespace quorate::tls
