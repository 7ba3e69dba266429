// Loads one side's certificate, private key and trusted CAs from files, and reloads them when the
// files change.
#pragma once

#include <openssl/ssl.h>

#include <array>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/common/mutex.h"
#include "client/common/validation.h"
#include "client/tls/certificate.h"
#include "client/tls/certificate_file.h"

namespace quorate::tls {

class WatchedConnections;

// Paths of PEM files. The certificate and the key may both be omitted, and then this side presents
// no certificate.
struct Files {
  std::string ca{};           // one or more trusted CAs, and their revocation lists
  std::string certificate{};  // followed by any intermediate CAs
  std::string key{};
  // A server certificate from outside the cluster. It never identifies a member, and `ca`, which
  // only verifies clients, is optional.
  bool external = false;
};

// Immutable and thread-safe.
class Credentials {
 public:
  using Loaded = std::expected<std::shared_ptr<const Credentials>, std::string>;

  // The error names the file. Unusable parts of the CA file are no error: authority() lists them.
  static Loaded Load(const Files& files);

  SSL_CTX* context() const { return context_.get(); }
  // The CAs and the revocation lists that are in force.
  const CertificateFile& authority() const { return authority_; }
  // Shared with the credentials that reloads put in the place of these.
  const std::shared_ptr<WatchedConnections>& connections() const { return connections_; }
  const std::optional<Certificate>& own_certificate() const { return own_certificate_; }
  // Checks that peers which trust the same CAs would accept this side's certificate as that of
  // `member`. The error continues the phrase "the certificate ...".
  Validation<> ValidateForMember(const Identity& member) const;

 private:
  friend class ReloadableCredentials;

  // The result has no certificate of its own yet.
  Credentials(CertificateFile trusted, std::shared_ptr<WatchedConnections> watched);
  static Loaded LoadWith(const Files& files, CertificateFile trusted,
                         std::shared_ptr<WatchedConnections> watched);
  Validation<> LoadOwnFiles(const Files& files);
  // Keeps this side's certificate and key.
  std::shared_ptr<const Credentials> WithAuthority(CertificateFile trusted) const;

  const CertificateFile authority_;
  const std::shared_ptr<WatchedConnections> connections_;
  const std::shared_ptr<SSL_CTX> context_;
  std::optional<Certificate> own_certificate_;
};

// Holds the credentials that new handshakes use, and judges open connections by them too
// (revocation_watch.h). Thread-safe.
//
// The CA file applies even if the certificate or the key is rejected, with two exceptions:
// - An unusable part may be a damaged list or CA, so it withdraws none that was in force.
// - A member keeps its CAs and their lists if the new CAs would not accept its certificate. The new
//   lists apply in addition.
class ReloadableCredentials {
 public:
  static std::expected<std::shared_ptr<ReloadableCredentials>, std::string> Open(
      const Files& files);

  std::shared_ptr<const Credentials> Get() const;
  // Reloads changed files once they are the same as at the previous call, because the files are
  // seldom replaced all at once. Returns true if all new files are in use. The old certificate
  // stays in use after an error, which includes a member's new one not being valid for that member.
  // Every call retries a failed load, but returns the same error only once.
  std::expected<bool, std::string> ReloadIfStable();
  // Like ReloadIfStable(), but does not wait for the files to stop changing, and always returns the
  // error.
  std::expected<bool, std::string> Reload();

 private:
  struct Stamp {
    std::uint64_t inode = 0;
    std::int64_t size = 0;
    std::int64_t changed_ns = 0;  // ctime: also changes with chmod, chown and `cp -p`
    bool operator==(const Stamp&) const = default;
  };
  using Stamps = std::array<Stamp, 3>;

  ReloadableCredentials(Files files, const Stamps& stamps,
                        std::shared_ptr<const Credentials> credentials)
      : files_(std::move(files)),
        credentials_(std::move(credentials)),
        loaded_stamps_(stamps),
        seen_stamps_(stamps) {}
  static Stamps StampsOf(const Files& files);
  static std::shared_ptr<const Credentials> WithOldCertificate(
      const std::shared_ptr<const Credentials>& old, CertificateFile trusted);
  std::expected<bool, std::string> ReloadSeenFiles() QUORATE_REQUIRES(reload_mutex_);
  Validation<> Replace() QUORATE_REQUIRES(reload_mutex_);

  const Files files_;
  mutable Mutex mutex_;
  std::shared_ptr<const Credentials> credentials_ QUORATE_GUARDED_BY(mutex_);
  // Held throughout a reload, which builds on the previous one. It is locked before `mutex_`.
  Mutex reload_mutex_;
  // The stamps of the files that `credentials_` came from. Empty after a failed reload.
  std::optional<Stamps> loaded_stamps_ QUORATE_GUARDED_BY(reload_mutex_);
  // The stamps at the last call.
  Stamps seen_stamps_ QUORATE_GUARDED_BY(reload_mutex_);
  // The last error that was returned for `seen_stamps_`.
  std::string reported_error_ QUORATE_GUARDED_BY(reload_mutex_);
};

}  // namespace quorate::tls
