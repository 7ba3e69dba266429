// Loads one side's certificate, private key and trusted CAs from files, and reloads them when the
// files change.
#pragma once

#include <openssl/ssl.h>

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <tl/expected.hpp>
#include <utility>

#include "client/common/mutex.h"
#include "client/common/validation.h"
#include "client/tls/certificate.h"

namespace quorate::tls {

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
  using Loaded = tl::expected<std::shared_ptr<const Credentials>, std::string>;

  // The error names the file.
  static Loaded Load(const Files& files);

  SSL_CTX* context() const { return context_.get(); }
  const std::string& ca_file() const { return ca_file_; }
  const std::optional<Certificate>& own_certificate() const { return own_certificate_; }
  // Checks that peers which trust the same CAs would accept this side's certificate as that of
  // `member`. The error continues the phrase "the certificate ...".
  Validation<> ValidateForMember(const Identity& member) const;

 private:
  struct Free {
    void operator()(SSL_CTX* context) const;
  };

  Credentials() = default;

  std::unique_ptr<SSL_CTX, Free> context_;
  std::string ca_file_;
  std::optional<Certificate> own_certificate_;
};

// Holds the credentials from the last successful load of the files. Each such load ends the open
// connections of revoked certificates, and a reload those of removed CAs (revocation_watch.h).
// Thread-safe.
class ReloadableCredentials {
 public:
  static tl::expected<std::shared_ptr<ReloadableCredentials>, std::string> Open(const Files& files);

  std::shared_ptr<const Credentials> Get() const;
  // Reloads changed files once they are the same as at the previous call, because the files are
  // seldom replaced all at once. Returns true if new credentials are in use. The old ones stay in
  // use after an error, which includes a member's new certificate not being valid for that member.
  // Every call retries a failed load, but returns the same error only once.
  tl::expected<bool, std::string> ReloadIfStable();
  // Like ReloadIfStable(), but does not wait for the files to stop changing, and always returns the
  // error.
  tl::expected<bool, std::string> Reload();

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
  Validation<> ValidateReplacement(const Credentials& loaded) const QUORATE_EXCLUDES(mutex_);

  const Files files_;
  mutable Mutex mutex_;
  std::shared_ptr<const Credentials> credentials_ QUORATE_GUARDED_BY(mutex_);
  // Keeps the revocation lists of the newest files in force, even if their certificate was
  // rejected.
  std::shared_ptr<const Credentials> last_loaded_ QUORATE_GUARDED_BY(mutex_);
  // The stamps of the files that `credentials_` came from.
  Stamps loaded_stamps_ QUORATE_GUARDED_BY(mutex_);
  // The stamps at the last call.
  Stamps seen_stamps_ QUORATE_GUARDED_BY(mutex_);
  // The last error that was returned for `seen_stamps_`.
  std::string reported_error_ QUORATE_GUARDED_BY(mutex_);
};

}  // namespace quorate::tls
