// The CA's record of the certificates that it has issued, so that a revocation covers all of a
// name. It is the file authority.issued, in which each line has a serial number and a name. It
// forgets nothing, because an expired certificate may still have an open connection.
#pragma once

#include <openssl/x509.h>

#include <map>
#include <set>
#include <string>

#include "client/common/quantity.h"
#include "client/tls/certificate.h"

namespace quorate::tools {

// The name of the files of a member or client.
std::string CertificateNameOf(const tls::Identity& role);

// The caller holds the AuthorityLock until Save(). Errors are messages that name the file.
class IssuedCertificates {
 public:
  // Knows none of the earlier entries, which is enough to add some.
  explicit IssuedCertificates(const std::string& directory);
  // A missing file is an empty record.
  static Parsed<IssuedCertificates> Read(const std::string& directory);

  // Records the certificate under `name`, and under the name of the member or client in it.
  void Add(const std::string& name, const X509& certificate);
  bool Contains(const std::string& name, const X509& certificate) const;
  // In hexadecimal.
  std::set<std::string> SerialsOf(const std::string& name) const;
  // Appends the added entries atomically. Call it only once. Returns an error message, or an empty
  // string on success.
  std::string Save() const;

 private:
  void AddSerial(const std::string& name, const std::string& serial);

  std::string path_;
  std::map<std::string, std::set<std::string>> serials_;  // by name
  std::string added_lines_;
};

}  // namespace quorate::tools
