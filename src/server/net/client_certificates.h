// Remembers the certificates that clients have presented, so that `quorate doctor` can name those
// that expire soon (src/diagnosis/client_certificate_rules.cc).
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "client/common/mutex.h"
#include "client/tls/certificate.h"
#include "raft/types.h"

namespace quorate::server {

// Thread-safe.
class ClientCertificates {
 public:
  // Beyond this, the certificate whose warnings start last is forgotten.
  static constexpr std::size_t kMaxRemembered = 1'024;
  static constexpr std::size_t kMaxReported = 64;

  struct Use {
    std::string name;
    std::string serial;
    tls::Date expires;
    std::chrono::seconds lifetime{0};
    raft::Time first_seen{0};
    raft::Time last_seen{0};  // the latest handshake, which also sets `host` and `port`
    std::string host{};
    std::string port{};
    long connections = 0;

    tls::Date WarningStart() const;
  };

  // Records a handshake. The connection counts as open while the result exists.
  std::shared_ptr<void> Record(const tls::Certificate& certificate, const std::string& host,
                               std::string_view port, raft::Time now);
  // Of the certificates in recent use, returns the kMaxReported whose warnings start first, and as
  // many of the newest, which may have replaced a certificate at another node.
  std::vector<Use> Report(raft::Time now);

 private:
  using Key = std::tuple<std::string, std::string, tls::Date>;  // name, serial number and expiry
  struct Entry {
    Use use;
    std::shared_ptr<void> token = std::make_shared<char>();  // each open connection has a copy

    long connections() const { return token.use_count() - 1; }
  };

  void ForgetReplaced(const Use& newer) QUORATE_REQUIRES(mutex_);
  void ForgetUnused(raft::Time now) QUORATE_REQUIRES(mutex_);

  Mutex mutex_;
  std::map<Key, Entry> entries_ QUORATE_GUARDED_BY(mutex_);
};

}  // namespace quorate::server
