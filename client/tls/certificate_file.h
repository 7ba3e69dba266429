// Reads the certificates and revocation lists in a file. OpenSSL's own reader skips what it does
// not know, and gives up the whole file at a damaged block. Either would lose revocations.
#pragma once

#include <openssl/x509.h>

#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::tls {

using SharedCertificate = std::shared_ptr<X509>;
using SharedList = std::shared_ptr<X509_CRL>;
// A certificate, followed by those of its CAs.
using Chain = std::vector<SharedCertificate>;

// Both take over one reference. Null stays null.
SharedCertificate Own(X509* certificate);
SharedList Own(X509_CRL* list);

struct CertificateFile {
  struct UnusablePart {
    std::string bytes;
    std::string reason;  // names the line, and the command that converts it
    bool operator==(const UnusablePart&) const = default;
  };

  // Both append those of `other` that this file lacks.
  void AddCertificatesOf(const CertificateFile& other);
  void AddListsOf(const CertificateFile& other);
  bool HasDamagedCertificate() const;
  bool operator==(const CertificateFile& other) const;

  std::vector<SharedCertificate> certificates{};
  std::vector<SharedList> lists{};
  // Comments, private keys and their parameters are neither used nor listed here.
  std::vector<UnusablePart> unusable{};
};

// A list counts wherever it is, in PEM or DER. A certificate grants access, so it counts only as a
// PEM block that starts a line.
CertificateFile ParseCertificateFile(std::string_view bytes);
// Fails only if the file cannot be read or is too large. The error does not name the file.
std::expected<CertificateFile, std::string> ReadCertificateFile(const std::string& path);

}  // namespace quorate::tls
