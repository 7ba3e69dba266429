#include "src/server/lifecycle/certificate_watcher.h"

#include <algorithm>
#include <chrono>
#include <memory>

#include "client/common/expiry.h"
#include "src/server/util/clock.h"

namespace quorate::server {
namespace {

constexpr std::chrono::seconds kCertificateCheckInterval{5};

struct CertificateCheck {
  tl::expected<bool, std::string> reloaded;
  tls::Expiries expiries;
};

}  // namespace

CertificateWatcher::CertificateWatcher(Loop& loop, Logger& log,
                                       std::initializer_list<const TransportSecurity*> securities,
                                       Metrics& metrics)
    : loop_(loop), log_(log), metrics_(metrics) {
  for (const TransportSecurity* security : securities) {
    if (security->enabled()) sets_.push_back({security});
  }
}

void CertificateWatcher::Sweep(raft::Time now) {
  if (now < next_check_) return;
  next_check_ = now + kCertificateCheckInterval;
  for (FileSet& set : sets_) CheckFiles(set, /*immediately=*/false);
}

void CertificateWatcher::Reload() {
  for (FileSet& set : sets_) CheckFiles(set, /*immediately=*/true);
}

void CertificateWatcher::CheckFiles(FileSet& set, bool immediately) {
  const auto check = std::make_shared<CertificateCheck>();
  loop_.RunOn(
      WorkerQueue::kPrepare,
      [security = set.security, check, immediately] {
        check->reloaded = immediately ? security->Reload() : security->ReloadIfStable();
        check->expiries = *security->FindExpiries();
      },
      [this, &set, check] {
        const tls::Files& files = set.security->options().files;
        if (!check->reloaded) {
          log_.Error(
              "certificate reload failed: the new certificate is not good, keeping the old one",
              {{"reason", check->reloaded.error()},
               {"way_out", "correct the files, which are checked every 5 s"}});
        } else if (*check->reloaded) {
          set.next_warning = raft::Time(0);
          log_.Info("certificate reloaded for new connections",
                    {{"ends", tls::FormatDate(check->expiries.own)}, {"file", files.certificate}});
        }
        set.expiries = check->expiries;
        UpdateMetrics();
        const raft::Time now = BootTime();
        if (now >= set.next_warning && WarnIfExpiring(files, check->expiries)) {
          set.next_warning = now + kExpiryWarningInterval;
        }
      });
}

// The metrics have the earliest dates of all files, so that one alert covers them.
void CertificateWatcher::UpdateMetrics() {
  const auto lower = [](std::optional<tls::Date>& earliest, tls::Date date) {
    earliest = std::min(earliest.value_or(date), date);
  };
  metrics_.certificate_expiry.reset();
  metrics_.ca_expiry.reset();
  for (const FileSet& set : sets_) {
    if (!set.expiries) continue;
    lower(metrics_.certificate_expiry, set.expiries->chain);
    if (const auto& ca = set.expiries->ca) lower(metrics_.ca_expiry, ca->at);
  }
}

// Returns whether it logged anything.
bool CertificateWatcher::WarnIfExpiring(const tls::Files& files, const tls::Expiries& expiries) {
  const tls::Date today = tls::Now();
  const bool own_expiring = expiries.own < today + kExpiryWarningPeriod;
  if (own_expiring) {
    log_.Warn(expiries.own > today
                  ? "this node's certificate expires soon: renew it, or new connections will fail"
                  : "this node's certificate has expired: new connections fail until it is renewed",
              {{"file", files.certificate}, {"ends", tls::FormatDate(expiries.own)}});
  }
  const auto& ca = expiries.ca;
  const bool ca_expiring = ca && ca->at < today + kExpiryWarningPeriod;
  if (ca_expiring) {
    log_.Warn(
        ca->at > today
            ? "a CA certificate expires soon: the certificates that it issued will be rejected"
            : "a CA certificate has expired: the certificates that it issued are rejected",
        {{"subject", ca->name},
         {"ends", tls::FormatDate(ca->at)},
         {"way_out", "replace the CA, or remove it if it is unused: see docs/operations/tls.md"}});
  }
  const bool crl_outdated = expiries.crl && expiries.crl->at < today;
  if (crl_outdated) {
    log_.Warn("a revocation list is past its nextUpdate: it still applies, but may be incomplete",
              {{"file", files.ca},
               {"issuer", expiries.crl->name},
               {"next_update", tls::FormatDate(expiries.crl->at)}});
  }
  return own_expiring || ca_expiring || crl_outdated;
}

}  // namespace quorate::server
