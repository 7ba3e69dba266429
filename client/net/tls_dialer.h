// Sets up TLS on a client's connections according to its options.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "client/tls/credentials_cache.h"
#include "client/tls/stream.h"
#include "quorate/options.h"

namespace quorate::internal {

// Loads the certificate files on construction. After that it is used only on the client's loop.
class TlsDialer {
 public:
  explicit TlsDialer(const Tls& options);

  // Empty if the options are valid and the files were loaded. Otherwise every call fails with it.
  const std::string& config_error() const { return config_error_; }
  bool enabled() const { return cached_.credentials != nullptr; }
  bool allows_plaintext() const { return options_.or_plain; }
  // Wraps `socket`, which is connected to `host`, and reloads the files if they have changed. The
  // caller starts the handshake. Requires enabled().
  tls::Stream Dial(tls::Stream::Socket socket, const std::string& host) const;
  // Returns a warning if the client's certificate expires soon: at intervals, and at once for a new
  // certificate. An unusable part of the CA file causes one warning. Every few seconds, a call also
  // reloads changed files. Requires enabled().
  std::optional<std::string> TakeWarning(tls::Date now);

 private:
  std::shared_ptr<const tls::Credentials> LatestCredentials() const;

  const Tls options_;
  tls::CachedCredentials cached_;  // empty without TLS
  std::string config_error_;
  tls::Date checked_at_;
  tls::Date warned_at_;
  tls::Date warned_expiry_;
  std::string warned_unusable_;
};

}  // namespace quorate::internal
