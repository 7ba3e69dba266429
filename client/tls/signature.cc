// A signature consists of the length of the raw signature (two bytes, big-endian), the raw
// signature, and the signer's certificate and intermediates in DER.
#include "client/tls/signature.h"

#include <openssl/err.h>
#include <openssl/evp.h>

#include <algorithm>
#include <cstddef>
#include <memory>

namespace quorate::tls {
namespace {

// Precedes every message, so that a signature from a TLS handshake never fits one. It must be
// longer than 64 bytes: TLS 1.2 signs 32 bytes of the client's choice, and then 32 random ones.
constexpr std::string_view kSignatureContext =
    "Quorate signed message, version 1. This is not part of any TLS handshake.\n";
static_assert(kSignatureContext.size() > 64);
constexpr std::size_t kSignatureLengthBytes = 2;

struct FreeChain {
  void operator()(STACK_OF(X509) * chain) const { sk_X509_pop_free(chain, X509_free); }
};
using Chain = std::unique_ptr<STACK_OF(X509), FreeChain>;
using DigestContext = std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)>;

const unsigned char* Unsigned(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

// Other key types, such as Ed25519, determine their digest.
const EVP_MD* DigestFor(const EVP_PKEY* key) {
  return EVP_PKEY_is_a(key, "RSA") == 1 || EVP_PKEY_is_a(key, "EC") == 1 ? EVP_sha256() : nullptr;
}

std::optional<std::string> SignRaw(EVP_PKEY* key, std::string_view message) {
  const std::string text = std::string(kSignatureContext).append(message);
  const DigestContext digest(EVP_MD_CTX_new(), &EVP_MD_CTX_free);
  auto size = static_cast<std::size_t>(EVP_PKEY_get_size(key));
  std::string raw(size, '\0');
  if (EVP_DigestSignInit(digest.get(), nullptr, DigestFor(key), nullptr, key) != 1 ||
      EVP_DigestSign(digest.get(), reinterpret_cast<unsigned char*>(raw.data()), &size,
                     Unsigned(text), text.size()) != 1) {
    ERR_clear_error();
    return std::nullopt;
  }
  return raw.substr(0, size);
}

bool VerifyRaw(EVP_PKEY* key, std::string_view message, std::string_view raw) {
  const std::string text = std::string(kSignatureContext).append(message);
  const DigestContext digest(EVP_MD_CTX_new(), &EVP_MD_CTX_free);
  return key != nullptr &&
         EVP_DigestVerifyInit(digest.get(), nullptr, DigestFor(key), nullptr, key) == 1 &&
         EVP_DigestVerify(digest.get(), Unsigned(raw), raw.size(), Unsigned(text), text.size()) ==
             1;
}

void AppendDer(const X509* certificate, std::string& out) {
  unsigned char* der = nullptr;
  const int size = i2d_X509(certificate, &der);
  out.append(der, der + std::max(size, 0));
  OPENSSL_free(der);
}

// Returns null unless `der` consists of one or more certificates.
Chain ParseChain(std::string_view der) {
  Chain chain(sk_X509_new_null());
  const unsigned char* next = Unsigned(der);
  const unsigned char* const end = next + der.size();
  do {
    X509* const certificate = d2i_X509(nullptr, &next, end - next);
    if (certificate == nullptr || sk_X509_push(chain.get(), certificate) <= 0) {
      X509_free(certificate);
      return nullptr;
    }
  } while (next != end);
  return chain;
}

// The store's callback applies the revocation lists.
std::optional<Date> VerifyChain(X509_STORE* trusted, const Chain& chain) {
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(X509_STORE_CTX_new(),
                                                                              &X509_STORE_CTX_free);
  if (X509_STORE_CTX_init(check.get(), trusted, sk_X509_value(chain.get(), 0), chain.get()) != 1 ||
      X509_STORE_CTX_set_default(check.get(), "ssl_server") != 1 ||
      X509_verify_cert(check.get()) != 1) {
    return std::nullopt;
  }
  const STACK_OF(X509)* const verified = X509_STORE_CTX_get0_chain(check.get());
  Date expiry = Date::max();
  for (int i = 0; i < sk_X509_num(verified); ++i) {
    expiry = std::min(expiry, Describe(*sk_X509_value(verified, i)).not_after);
  }
  return expiry;
}

}  // namespace

std::optional<std::string> SignMessage(const Credentials& signer, std::string_view message) {
  SSL_CTX* const context = signer.context();
  const auto raw = SignRaw(SSL_CTX_get0_privatekey(context), message);
  if (!raw) return std::nullopt;
  std::string signature{static_cast<char>(raw->size() >> 8), static_cast<char>(raw->size())};
  signature += *raw;
  AppendDer(SSL_CTX_get0_certificate(context), signature);
  STACK_OF(X509)* intermediates = nullptr;
  SSL_CTX_get0_chain_certs(context, &intermediates);
  for (int i = 0; i < sk_X509_num(intermediates); ++i) {
    AppendDer(sk_X509_value(intermediates, i), signature);
  }
  return signature;
}

std::optional<Date> VerifyMessage(const Credentials& verifier, const VerifyPolicy& policy,
                                  std::string_view message, std::string_view signature) {
  if (signature.size() < kSignatureLengthBytes) return std::nullopt;
  const std::size_t raw_size = std::size_t{Unsigned(signature)[0]} << 8 | Unsigned(signature)[1];
  signature.remove_prefix(kSignatureLengthBytes);
  if (signature.size() < raw_size) return std::nullopt;
  std::optional<Date> expiry;
  if (const Chain chain = ParseChain(signature.substr(raw_size))) {
    // The chain comes first, because an untrusted key could be very expensive to use.
    expiry = VerifyChain(SSL_CTX_get_cert_store(verifier.context()), chain);
    X509* const signer = sk_X509_value(chain.get(), 0);
    const bool valid = expiry && ValidateCertificate(*signer, policy) &&
                       VerifyRaw(X509_get0_pubkey(signer), message, signature.substr(0, raw_size));
    if (!valid) expiry.reset();
  }
  ERR_clear_error();
  return expiry;
}

}  // namespace quorate::tls
