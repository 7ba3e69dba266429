#include "client/net/tls_dialer.h"

#include <array>
#include <map>
#include <utility>

#include "client/common/expiry.h"
#include "client/common/fork.h"
#include "client/common/mutex.h"
#include "client/tls/certificate_expiry.h"

namespace quorate::internal {
namespace {

// Shares credentials among all clients of the process that name the same files. A new client can
// thus start with the credentials of an existing one while the files are being replaced.
// Thread-safe.
class CredentialsCache {
 public:
  tl::expected<std::shared_ptr<tls::ReloadableCredentials>, std::string> Open(
      const tls::Files& files) {
    const MutexLock lock(mutex_);
    auto& cached = by_paths_[{files.ca, files.certificate, files.key}];
    if (auto credentials = cached.lock()) return credentials;
    auto opened = tls::ReloadableCredentials::Open(files);
    if (opened) cached = *opened;
    return opened;
  }

 private:
  Mutex mutex_;
  std::map<std::array<std::string, 3>, std::weak_ptr<tls::ReloadableCredentials>> by_paths_
      QUORATE_GUARDED_BY(mutex_);
};

}  // namespace

TlsDialer::TlsDialer(const Tls& options) : options_(options) {
  if (options.certificate.empty() != options.key.empty()) {
    config_error_ = "a client certificate and its private key must be set together";
  } else if (options.authority.empty()) {
    if (!options.certificate.empty() || !options.name.empty() || options.or_plain)
      config_error_ = "no CA certificate is set, so node certificates cannot be verified";
  } else {
    auto opened = PerProcess<CredentialsCache>().Open(
        {.ca = options.authority, .certificate = options.certificate, .key = options.key});
    if (opened) credentials_ = *opened;
    if (!opened) config_error_ = opened.error();
  }
}

tls::Stream TlsDialer::Dial(tls::Stream::Socket socket, const std::string& host) const {
  // If the new files are invalid, the old credentials stay in use.
  static_cast<void>(credentials_->ReloadIfStable());
  return tls::Stream::Dialled(
      std::move(socket), credentials_->Get(),
      tls::VerifyPolicy::FromServerName(options_.name.empty() ? host : options_.name));
}

// The wall clock may step back, so intervals count in both directions.
std::optional<std::string> TlsDialer::TakeExpiryWarning(tls::Date now) {
  constexpr std::chrono::seconds kCheckInterval{5};
  if (std::chrono::abs(now - checked_at_) < kCheckInterval) return std::nullopt;
  checked_at_ = now;
  static_cast<void>(credentials_->ReloadIfStable());
  const auto credentials = credentials_->Get();
  const std::optional<tls::Certificate>& own = credentials->own_certificate();
  if (!own) return std::nullopt;
  const bool warned_recently =
      std::chrono::abs(now - warned_at_) < ExpiryWarningInterval(tls::ExpiryOf(*own).lifetime);
  if (warned_recently && own->not_after == warned_expiry_) return std::nullopt;
  std::optional<std::string> warning = tls::ExpiryWarning(*own, options_.certificate, now);
  if (warning) {
    warned_at_ = now;
    warned_expiry_ = own->not_after;
  }
  return warning;
}

}  // namespace quorate::internal
