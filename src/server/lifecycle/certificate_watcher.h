// Reloads the TLS files when they change, and reports unusable parts of a CA file, and certificates
// that are about to expire or have lost an advertised host.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/tls/certificate_expiry.h"
#include "raft/types.h"
#include "src/server/metrics/metrics.h"
#include "src/server/net/loop.h"
#include "src/server/net/transport_security.h"
#include "src/server/util/logger.h"

namespace quorate::server {

struct ServerOptions;

// Runs on the event loop thread, and reads the files on a worker. Does nothing without TLS. The
// constructor's arguments must outlive it, and it must outlive the loop's workers.
class CertificateWatcher {
 public:
  CertificateWatcher(Loop& loop, Logger& log, const ServerOptions& options,
                     const TransportSecurity& member, const TransportSecurity& etcd,
                     Metrics& metrics);

  // Called once a second. Checks the files every 5 s.
  void Sweep(raft::Time now);
  // Called on SIGHUP. Loads changed files immediately, and logs the error again if they are still
  // unusable.
  void Reload();

 private:
  struct NextWarnings {
    raft::Time own{0};
    raft::Time authority{0};
    raft::Time crl{0};
  };

  // The files of the member, or of the etcd port.
  struct FileSet {
    const TransportSecurity* security;
    std::set<std::string> advertised_hosts;
    // Those that a certificate has covered since the start. A host that none has covered is not
    // reported, because clients may verify another name.
    std::set<std::string> certified_hosts{};
    std::set<std::string> lost_hosts{};
    std::vector<std::string> authority_errors{};  // one for each unusable part of the CA file
    std::optional<tls::Expiries> expiries{};
    NextWarnings next_warnings{};
  };

  void CheckFiles(FileSet& set, bool immediately);
  void CheckHosts(FileSet& set);
  void CheckAuthority(FileSet& set, bool repeats_errors);
  void UpdateMetrics();
  void WarnIfExpiring(const tls::Files& files, const tls::Expiries& expiries, NextWarnings& next);

  Loop& loop_;
  Logger& log_;
  Metrics& metrics_;
  raft::Time next_check_{0};
  std::vector<FileSet> sets_;  // never resized after construction
};

}  // namespace quorate::server
