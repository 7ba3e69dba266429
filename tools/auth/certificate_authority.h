// tools/auth: the commands for authentication and access control. Reading order:
//
//   users_and_roles.cc       user, role, access, whoami: users, passwords, permissions and quotas
//   show_access.h            prints users and roles
//   certs.cc                 certs: creates, revokes and prints TLS certificates
//   certs_create.h           certs create: decides which certificates to issue or renew
//   certificate_authority.h  the CA that both use
//   issued_certificates.h    all certificates of each name, for its revocation
//   pem_files.h              reads and writes the CA's files
//   authority_lock.h         serializes parallel runs of certs
//   session.cc               session revoke: ends client sessions
//   session_list.h           session list: sessions, and the holder and waiters of a lock
#pragma once

#include <openssl/evp.h>
#include <openssl/x509.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "client/common/quantity.h"
#include "client/common/validation.h"
#include "client/tls/certificate.h"
#include "client/tls/certificate_file.h"

namespace quorate::tools {

class IssuedCertificates;

// A minimal certificate authority (CA) for one cluster. Its key, its certificate and the
// certificates that it issues are PEM files in one directory. New files are readable only by their
// owner. Errors are messages that name the file. Not thread-safe.
class CertificateAuthority {
 public:
  // Loads authority.crt and authority.key from `directory`. If neither exists, creates a CA that is
  // valid for ten years and sets `created`.
  static Parsed<CertificateAuthority> OpenOrCreate(const std::string& directory,
                                                   const std::string& cluster, bool& created);
  // Loads an existing CA.
  static Parsed<CertificateAuthority> Load(const std::string& directory);

  // The name of the cluster that this CA was created for. Empty if the CA's common name is not one
  // that OpenOrCreate() writes.
  std::string cluster() const;

  // Records the certificates in the directory that this CA has signed but not recorded, such as
  // those of earlier releases. The caller holds the AuthorityLock. Returns an error message, or an
  // empty string on success.
  std::string RecordExistingCertificates() const;

  // Records a new certificate, writes DIRECTORY/NAME.crt and NAME.key, replacing existing files,
  // and returns DIRECTORY/NAME. `hosts` are the DNS names and IP addresses of a member, and may be
  // empty for a client.
  Parsed<std::string> Issue(const std::string& name, const tls::Identity& role,
                            const std::vector<std::string>& hosts,
                            std::chrono::hours validity) const;

  // Describes DIRECTORY/NAME.crt.
  Parsed<tls::Certificate> Describe(const std::string& name) const;
  // Like Issue(), but keeps the subject and all alternative names of the existing NAME.crt, and
  // adds `role` and `hosts` if it lacks them.
  Parsed<std::string> Renew(const std::string& name, const tls::Identity& role,
                            const std::vector<std::string>& hosts,
                            std::chrono::hours validity) const;

  // Adds every certificate of each name to the revocation list (CRL), which follows the
  // certificates in authority.crt. Returns an empty string on success. Otherwise it returns the
  // error message and leaves the list unchanged.
  std::string Revoke(const std::vector<std::string>& names) const;

  // Copies the certificates of authority.crt to authority.pem, unless that file is up to date. It
  // is for other programs, some of which reject a CRL. The caller holds the AuthorityLock. Returns
  // an error message, or an empty string on success.
  std::string ExportCertificates() const;

 private:
  struct OpenSslDeleter {
    void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
  };
  using Key = std::unique_ptr<EVP_PKEY, OpenSslDeleter>;
  using Certificate = tls::SharedCertificate;
  struct CertificateSpec;

  CertificateAuthority() = default;

  static Certificate CreateCertificate(const CertificateSpec& spec, EVP_PKEY& key, X509* issuer,
                                       EVP_PKEY& issuer_key);
  static Parsed<std::string> Write(const std::string& path, X509& certificate, EVP_PKEY& key);
  Parsed<Certificate> Read(const std::string& name) const;
  Parsed<std::string> IssueWithNewKey(const CertificateSpec& spec) const;
  bool HasIssued(X509& certificate) const;
  Validation<> AddFileToRecord(const std::string& name, const std::string& suffix,
                               IssuedCertificates& record) const;
  Parsed<IssuedCertificates> ReadCompleteRecord() const;
  Validation<> CompleteRecordOf(const std::string& name, IssuedCertificates& record) const;

  std::string directory_;
  Key key_;
  Certificate certificate_;
};

}  // namespace quorate::tools
