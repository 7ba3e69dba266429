// A signature consists of the length of the raw signature (two bytes, big-endian), the raw
// signature, and the signer's certificate and intermediates in DER.
#include "client/tls/signature.h"

#include <openssl/err.h>
#include <openssl/evp.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include "client/tls/verification.h"

namespace quorate::tls {
namespace {

// Precedes every message, so that a signature from a TLS handshake never fits one. It must be
// longer than 64 bytes: TLS 1.2 signs 32 bytes of the client's choice, and then 32 random ones.
constexpr std::string_view kSignatureContext =
    "Quorate signed message, version 1. This is not part of any TLS handshake.\n";
static_assert(kSignatureContext.size() > 64);
constexpr std::size_t kSignatureLengthBytes = 2;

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

// Empty unless `der` consists of one or more certificates.
Chain ParseChain(std::string_view der) {
  Chain chain;
  const unsigned char* next = Unsigned(der);
  const unsigned char* const end = next + der.size();
  while (next != end) {
    SharedCertificate certificate = Own(d2i_X509(nullptr, &next, end - next));
    if (certificate == nullptr) return {};
    chain.push_back(std::move(certificate));
  }
  return chain;
}

// Empty if the chain is not trusted.
std::optional<Date> TrustedUntil(const Credentials& verifier, const Chain& chain) {
  const auto verified = VerifyChain(verifier.context(), chain, {.of_server = true});
  if (!verified) return std::nullopt;
  Date expiry = Date::max();
  for (const SharedCertificate& one : *verified)
    expiry = std::min(expiry, Describe(*one).not_after);
  return expiry;
}

}  // namespace

std::optional<std::string> SignMessage(const Credentials& signer, std::string_view message) {
  SSL_CTX* const context = signer.context();
  const auto raw = SignRaw(SSL_CTX_get0_privatekey(context), message);
  if (!raw) return std::nullopt;
  std::string signature{static_cast<char>(raw->size() >> 8), static_cast<char>(raw->size())};
  signature += *raw;
  for (const SharedCertificate& one : OwnChain(context)) AppendDer(one.get(), signature);
  return signature;
}

std::optional<Date> VerifyMessage(const Credentials& verifier, const VerifyPolicy& policy,
                                  std::string_view message, std::string_view signature) {
  if (signature.size() < kSignatureLengthBytes) return std::nullopt;
  const std::size_t raw_size = std::size_t{Unsigned(signature)[0]} << 8 | Unsigned(signature)[1];
  signature.remove_prefix(kSignatureLengthBytes);
  if (signature.size() < raw_size) return std::nullopt;
  std::optional<Date> expiry;
  if (const Chain chain = ParseChain(signature.substr(raw_size)); !chain.empty()) {
    // The chain comes first, because an untrusted key could be very expensive to use.
    expiry = TrustedUntil(verifier, chain);
    X509* const signer = chain.front().get();
    const bool valid = expiry && ValidateCertificate(*signer, policy) &&
                       VerifyRaw(X509_get0_pubkey(signer), message, signature.substr(0, raw_size));
    if (!valid) expiry.reset();
  }
  ERR_clear_error();
  return expiry;
}

}  // namespace quorate::tls
