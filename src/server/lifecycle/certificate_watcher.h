// Reloads the TLS files when they change, and reports certificates that are about to expire.
#pragma once

#include <initializer_list>
#include <optional>
#include <vector>

#include "client/tls/certificate_expiry.h"
#include "raft/types.h"
#include "src/server/metrics/metrics.h"
#include "src/server/net/loop.h"
#include "src/server/net/transport_security.h"
#include "src/server/util/logger.h"

namespace quorate::server {

// Runs on the event loop thread, and reads the files on a worker. Does nothing without TLS. The
// constructor's arguments must outlive it, and it must outlive the loop's workers.
class CertificateWatcher {
 public:
  CertificateWatcher(Loop& loop, Logger& log,
                     std::initializer_list<const TransportSecurity*> securities, Metrics& metrics);

  // Called once a second. Checks the files every 5 s.
  void Sweep(raft::Time now);
  // Called on SIGHUP. Loads changed files immediately, and logs the error again if they are still
  // unusable.
  void Reload();

 private:
  // The files of the member, or of the etcd port.
  struct FileSet {
    const TransportSecurity* security;
    std::optional<tls::Expiries> expiries{};
    raft::Time next_warning{0};
  };

  void CheckFiles(FileSet& set, bool immediately);
  void UpdateMetrics();
  bool WarnIfExpiring(const tls::Files& files, const tls::Expiries& expiries);

  Loop& loop_;
  Logger& log_;
  Metrics& metrics_;
  raft::Time next_check_{0};
  std::vector<FileSet> sets_;  // never resized after construction
};

}  // namespace quorate::server
