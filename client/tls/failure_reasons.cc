#include "client/tls/failure_reasons.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

namespace quorate::tls {
namespace {

// Describes the TLS alert that the other side sent before closing. Null if the alert is not about a
// certificate.
const char* DescribeCertificateAlert(int reason) {
  switch (reason - SSL_AD_REASON_OFFSET) {
    case SSL_AD_CERTIFICATE_EXPIRED:
      return "it has expired";
    case SSL_AD_UNKNOWN_CA:
      return "the peer does not trust its CA";
    case SSL_AD_CERTIFICATE_REVOKED:
      return "it has been revoked";
    case SSL_AD_BAD_CERTIFICATE:
      return "its identity is not accepted";
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
      return "it is not valid for this side of the connection";
    case SSL_AD_CERTIFICATE_UNKNOWN:
      return "it failed verification";
    default:
      return nullptr;
  }
}

}  // namespace

bool IsAboutCertificate(int reason) {
  return DescribeCertificateAlert(reason) != nullptr ||
         reason == SSL_AD_REASON_OFFSET + SSL_AD_CERTIFICATE_REQUIRED ||
         reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE ||
         reason == SSL_R_CERTIFICATE_VERIFY_FAILED;
}

std::string DescribeSslReason(int reason) {
  if (const char* alert = DescribeCertificateAlert(reason)) {
    return std::string("the peer rejected the local certificate: ") + alert;
  }
  switch (reason) {
    case SSL_AD_REASON_OFFSET + SSL_AD_CERTIFICATE_REQUIRED:
      return "the peer requires a client certificate (mutual TLS), but none is configured";
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return "the peer did not present the required certificate";
    case SSL_AD_REASON_OFFSET + SSL_AD_PROTOCOL_VERSION:
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_NO_PROTOCOLS_AVAILABLE:
      return "the peer does not support TLS 1.3";
    default:
      break;
  }
  const char* const text = ERR_reason_error_string(ERR_PACK(ERR_LIB_SSL, 0, reason));
  return std::string("TLS: ") + (text != nullptr ? text : "unknown error");
}

}  // namespace quorate::tls
