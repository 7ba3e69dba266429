// Reads X.509 certificates and revocation lists, and checks whom a certificate identifies.
#pragma once

#include <openssl/x509.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/validation.h"

namespace quorate::tls {

// In seconds, because system_clock's nanoseconds overflow in 2262 and certificates may be valid
// until 9999. Compare with Now(): mixing with system_clock::now() converts to nanoseconds.
using Date = std::chrono::sys_seconds;
Date Now();

// The identity of a member or client of a cluster. It is a URI in the certificate's subjectAltName:
// quorate://CLUSTER/member/ID or quorate://CLUSTER/client/NAME.
struct Identity {
  std::string cluster;
  std::uint64_t member = 0;  // member id, or 0 for a client
  std::string client{};      // client name

  std::string ToString() const;
  static std::optional<Identity> Parse(std::string_view uri);
};

// True for a valid cluster or client name: 1 to 64 of a-z, A-Z, 0-9, '.', '-' and '_'.
bool IsValidName(std::string_view text);

// Specifies which certificates are accepted, among those that a trusted CA has signed.
struct VerifyPolicy {
  std::string host{};          // required host name or IP address, or empty for any
  std::string cluster{};       // must identify a member of this cluster, unless empty
  std::uint64_t member = 0;    // required member id, or 0 for any member
  bool allow_clients = false;  // also accepts clients of `cluster`
  // The peer is a client of no cluster, named by its common name. Any URI is ignored, and the
  // exceptions of etcd_certificates.h apply.
  bool by_common_name = false;

  // "quorate://CLUSTER" accepts any member of that cluster. Any other name is a required host.
  static VerifyPolicy FromServerName(const std::string& name);
};

struct Certificate {
  std::string subject;
  std::string issuer;
  std::string serial;              // hexadecimal
  std::vector<std::string> hosts;  // DNS names and IP addresses
  std::optional<Identity> identity;
  Date not_before;
  Date not_after;
  bool is_ca = false;
};

// A certificate revocation list (CRL).
struct RevocationList {
  struct Entry {
    std::string serial;
    Date revoked_at;
  };
  std::string issuer;
  std::vector<Entry> entries;
  std::optional<Date> next_update{};
};

Certificate Describe(const X509& certificate);
RevocationList Describe(X509_CRL& list);
// The client that the subject's common name identifies. Of several, the last one counts, as in
// etcd. Empty if there is none, or if no user can have that name.
std::optional<Identity> CommonNameIdentity(const X509& certificate);
// A final dot makes a host name absolute, and is not part of the name in a certificate or in SNI.
std::string WithoutFinalDot(std::string host);
// Applies `policy` to a certificate whose chain is already verified. The error continues the phrase
// "its certificate ...".
Validation<> ValidateCertificate(X509& certificate, const VerifyPolicy& policy);
// Describes an X509_V_ERR_* code, to continue the same phrase. `certificate` may be null.
std::string DescribeVerifyError(const X509* certificate, int verify_error);
// "2026-12-31 23:59 UTC"
std::string FormatDate(Date at);

}  // namespace quorate::tls
