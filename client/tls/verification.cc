#include "client/tls/verification.h"

#include <openssl/err.h>

#include <memory>
#include <utility>

#include "client/tls/etcd_certificates.h"
#include "client/tls/revocation.h"

namespace quorate::tls {
namespace {

// Leaves the certificates to their owners.
struct FreeBorrowedStack {
  void operator()(STACK_OF(X509) * stack) const { sk_X509_free(stack); }
};

SharedCertificate Retain(X509* certificate) {
  X509_up_ref(certificate);
  return Own(certificate);
}

// `others` may be null, and may start with `leaf`.
Chain ChainOf(X509* leaf, const STACK_OF(X509) * others) {
  Chain chain{Retain(leaf)};
  for (int i = 0; i < sk_X509_num(others); ++i) {
    X509* const other = sk_X509_value(others, i);
    if (X509_cmp(other, leaf) != 0) chain.push_back(Retain(other));
  }
  return chain;
}

int TolerateByRules(int preverified, X509_STORE_CTX* check) {
  if (preverified != 0) return 1;
  const auto& rules = *static_cast<const ChainRules*>(X509_STORE_CTX_get_app_data(check));
  const bool has_expired = X509_STORE_CTX_get_error(check) == X509_V_ERR_CERT_HAS_EXPIRED;
  const bool is_tolerated = has_expired
                                ? rules.ignores_expiry
                                : rules.as_etcd && IsToleratedByEtcd(check, rules.ignores_expiry);
  if (is_tolerated) X509_STORE_CTX_set_error(check, X509_V_OK);
  return is_tolerated ? 1 : 0;
}

std::unexpected<ChainError> RejectedChain(const X509* certificate, int code) {
  return std::unexpected(ChainError{code, DescribeVerifyError(certificate, code)});
}

std::expected<Chain, ChainError> RunChainCheck(X509_STORE_CTX* check, const ChainRules& rules) {
  if (X509_verify_cert(check) != 1) {
    return RejectedChain(X509_STORE_CTX_get_current_cert(check), X509_STORE_CTX_get_error(check));
  }
  X509* const leaf = X509_STORE_CTX_get0_cert(check);
  Chain chain = ChainOf(leaf, X509_STORE_CTX_get0_chain(check));
  // OpenSSL ends the chain at a certificate that seems to be self-signed, but its CA may be
  // revoked.
  if (rules.as_etcd && chain.size() == 1) {
    X509* const issuer = FindTrustedIssuer(leaf, check, rules.ignores_expiry);
    if (issuer != nullptr) chain.push_back(Retain(issuer));
  }
  if (IsRevoked(chain, check)) return RejectedChain(leaf, X509_V_ERR_CERT_REVOKED);
  return chain;
}

// The error code selects the alert that the other side gets.
int CheckPeer(X509_STORE_CTX* handshake, void* /*argument*/) {
  const auto* const ssl = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(handshake, SSL_get_ex_data_X509_STORE_CTX_idx()));
  PeerCheck& check = *static_cast<PeerCheck*>(SSL_get_app_data(ssl));
  const auto reject = [&check, handshake](int code, const std::string& problem) {
    X509_STORE_CTX_set_error(handshake, code);
    check.problem = problem;
    return 0;
  };
  Chain presented =
      ChainOf(X509_STORE_CTX_get0_cert(handshake), X509_STORE_CTX_get0_untrusted(handshake));
  const auto verified = VerifyChain(SSL_get_SSL_CTX(ssl), presented, check.rules());
  if (!verified) return reject(verified.error().code, verified.error().reason);
  const auto valid = ValidateCertificate(*presented.front(), check.policy);
  if (!valid) return reject(X509_V_ERR_HOSTNAME_MISMATCH, valid.error());
  check.accepted = std::move(presented);
  X509_STORE_CTX_set_error(handshake, X509_V_OK);
  return 1;
}

}  // namespace

std::expected<Chain, ChainError> VerifyChain(SSL_CTX* context, const Chain& presented,
                                             ChainRules rules) {
  const std::unique_ptr<STACK_OF(X509), FreeBorrowedStack> untrusted(sk_X509_new_null());
  for (const SharedCertificate& one : presented) sk_X509_push(untrusted.get(), one.get());
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(X509_STORE_CTX_new(),
                                                                              &X509_STORE_CTX_free);
  if (check == nullptr ||
      X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(context), presented.front().get(),
                          untrusted.get()) != 1 ||
      X509_STORE_CTX_set_default(check.get(), rules.of_server ? "ssl_server" : "ssl_client") != 1 ||
      X509_STORE_CTX_set_app_data(check.get(), &rules) != 1) {
    return RejectedChain(nullptr, X509_V_ERR_OUT_OF_MEM);
  }
  X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(check.get()),
                                   SSL_CTX_get_security_level(context));
  X509_STORE_CTX_set_verify_cb(check.get(), TolerateByRules);
  ERR_set_mark();  // a signature that does not match is not an error of the caller's connection
  auto verified = RunChainCheck(check.get(), rules);
  ERR_pop_to_mark();
  return verified;
}

Chain OwnChain(SSL_CTX* context) {
  STACK_OF(X509)* intermediates = nullptr;
  SSL_CTX_get0_chain_certs(context, &intermediates);
  return ChainOf(SSL_CTX_get0_certificate(context), intermediates);
}

void EnablePeerChecks(SSL_CTX* context) {
  SSL_CTX_set_cert_verify_callback(context, CheckPeer, nullptr);
}

}  // namespace quorate::tls
