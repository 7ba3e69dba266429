#include "client/net/tls_dialer.h"

#include <utility>

#include "client/common/expiry.h"
#include "client/tls/certificate_expiry.h"

namespace quorate::internal {

TlsDialer::TlsDialer(const Tls& options) : options_(options) {
  if (options.certificate.empty() != options.key.empty()) {
    config_error_ = "a client certificate and its private key must be set together";
  } else if (options.authority.empty()) {
    if (!options.certificate.empty() || !options.name.empty() || options.or_plain)
      config_error_ = "no CA certificate is set, so node certificates cannot be verified";
  } else {
    const auto opened = tls::OpenCachedCredentials(
        {.ca = options.authority, .certificate = options.certificate, .key = options.key});
    if (opened) cached_ = *opened;
    if (!opened) config_error_ = opened.error();
  }
}

// If the new files are invalid, the old certificate stays in use.
std::shared_ptr<const tls::Credentials> TlsDialer::LatestCredentials() const {
  if (!cached_.is_lent) static_cast<void>(cached_.credentials->ReloadIfStable());
  return cached_.credentials->Get();
}

tls::Stream TlsDialer::Dial(tls::Stream::Socket socket, const std::string& host) const {
  return tls::Stream::Dialled(
      std::move(socket), LatestCredentials(),
      tls::VerifyPolicy::FromServerName(options_.name.empty() ? host : options_.name));
}

// The wall clock may step back, so intervals count in both directions.
std::optional<std::string> TlsDialer::TakeWarning(tls::Date now) {
  constexpr std::chrono::seconds kCheckInterval{5};
  if (std::chrono::abs(now - checked_at_) < kCheckInterval) return std::nullopt;
  checked_at_ = now;
  const auto credentials = LatestCredentials();
  const auto& unusable = credentials->authority().unusable;
  const std::string reason = unusable.empty() ? "" : unusable.front().reason;
  if (std::exchange(warned_unusable_, reason) != reason && !reason.empty()) {
    return options_.authority + ": " + reason;
  }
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
