#include "src/server/lifecycle/certificate_watcher.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <span>
#include <utility>

#include "client/common/expiry.h"
#include "src/server/config/options.h"
#include "src/server/util/clock.h"

namespace quorate::server {
namespace {

constexpr std::chrono::seconds kCertificateCheckInterval{5};

struct CertificateCheck {
  std::expected<bool, std::string> reloaded;
  tls::Expiries expiries;
};

void KeepEarlierDate(std::optional<tls::Date>& earliest, tls::Date date) {
  earliest = std::min(earliest.value_or(date), date);
}

void MergeDates(std::span<const tls::Expiry> expiries, Metrics::CertificateDates& dates) {
  for (const tls::Expiry& expiry : expiries) {
    KeepEarlierDate(dates.expiry, expiry.at);
    KeepEarlierDate(dates.warning_start, expiry.WarningStart());
  }
  if (const auto first = tls::FirstExpiring(expiries, tls::Now())) {
    KeepEarlierDate(dates.warned_expiry, first->at);
  }
}

}  // namespace

CertificateWatcher::CertificateWatcher(Loop& loop, Logger& log, const ServerOptions& options,
                                       const TransportSecurity& member,
                                       const TransportSecurity& etcd, Metrics& metrics)
    : loop_(loop), log_(log), metrics_(metrics) {
  if (member.enabled()) sets_.push_back({&member, {options.advertised_client_address.host}});
  if (etcd.enabled()) sets_.push_back({&etcd, {}});
  // The etcd port presents the member's certificate, unless it has its own.
  if (options.etcd.enabled() && !sets_.empty()) {
    sets_.back().advertised_hosts.insert(options.etcd.advertised.address.host);
  }
  for (FileSet& set : sets_) CheckHosts(set);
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
      [this, &set, check, immediately] {
        const tls::Files& files = set.security->options().files;
        if (!check->reloaded) {
          log_.Error(
              "certificate reload failed: the new certificate is not good, keeping the old one",
              {{"reason", check->reloaded.error()},
               {"way_out", "correct the files, which are checked every 5 s"}});
        } else if (*check->reloaded) {
          set.next_warnings = {};
          log_.Info(
              "certificate reloaded for new connections",
              {{"ends", tls::FormatDate(check->expiries.own.at)}, {"file", files.certificate}});
          CheckHosts(set);
        }
        CheckAuthority(set, /*repeats_errors=*/immediately);
        set.expiries = check->expiries;
        UpdateMetrics();
        WarnIfExpiring(files, check->expiries, set.next_warnings);
      });
}

void CertificateWatcher::CheckHosts(FileSet& set) {
  set.lost_hosts.clear();
  for (const std::string& host : set.advertised_hosts) {
    if (set.security->IsCertifiedFor(host)) {
      set.certified_hosts.insert(host);
    } else if (set.certified_hosts.contains(host)) {
      set.lost_hosts.insert(host);
      log_.Warn(
          "the reloaded certificate lacks a host that this node advertises: clients that connect "
          "to that host will reject it",
          {{"host", host},
           {"file", set.security->options().files.certificate},
           {"way_out", "install a certificate that includes the host"}});
    }
  }
}

void CertificateWatcher::CheckAuthority(FileSet& set, bool repeats_errors) {
  const auto credentials = set.security->credentials();
  std::vector<std::string> errors;
  for (const auto& part : credentials->authority().unusable) {
    errors.push_back(set.security->options().files.ca + ": " + part.reason);
  }
  if (errors == set.authority_errors && !repeats_errors) return;
  for (const std::string& error : errors) {
    log_.Error("a part of the CA file is unusable, so revocations may be missing",
               {{"reason", error}});
  }
  set.authority_errors = std::move(errors);
}

// The metrics have the earliest dates of all files, so that one alert covers them.
void CertificateWatcher::UpdateMetrics() {
  metrics_.own_certificates = {};
  metrics_.authorities = {};
  metrics_.lost_hosts.clear();
  metrics_.authority_errors.clear();
  for (const FileSet& set : sets_) {
    if (!set.expiries) continue;
    MergeDates({&set.expiries->own, 1}, metrics_.own_certificates);
    KeepEarlierDate(metrics_.own_certificates.expiry, set.expiries->chain);
    MergeDates(set.expiries->authorities, metrics_.authorities);
    metrics_.lost_hosts.insert(set.lost_hosts.begin(), set.lost_hosts.end());
    if (!set.authority_errors.empty())
      metrics_.authority_errors.insert(set.authority_errors.front());
  }
}

void CertificateWatcher::WarnIfExpiring(const tls::Files& files, const tls::Expiries& expiries,
                                        NextWarnings& next) {
  const tls::Date today = tls::Now();
  const raft::Time now = BootTime();
  if (today > expiries.own.WarningStart() && now >= next.own) {
    next.own = now + ExpiryWarningInterval(expiries.own.lifetime);
    log_.Warn(expiries.own.at > today
                  ? "this node's certificate expires soon: renew it, or new connections will fail"
                  : "this node's certificate has expired: new connections fail until it is renewed",
              {{"file", files.certificate}, {"ends", tls::FormatDate(expiries.own.at)}});
  }
  const auto ca = tls::FirstExpiring(expiries.authorities, today);
  if (ca && now >= next.authority) {
    next.authority = now + ExpiryWarningInterval(ca->lifetime);
    log_.Warn(
        ca->at > today
            ? "a CA certificate expires soon: the certificates that it issued will be rejected"
            : "a CA certificate has expired: the certificates that it issued are rejected",
        {{"subject", ca->name},
         {"ends", tls::FormatDate(ca->at)},
         {"way_out", "replace the CA, or remove it if it is unused: see docs/operations/tls.md"}});
  }
  if (expiries.crl && expiries.crl->at < today && now >= next.crl) {
    next.crl = now + kMaxExpiryWarningInterval;
    log_.Warn("a revocation list is past its nextUpdate: it still applies, but may be incomplete",
              {{"file", files.ca},
               {"issuer", expiries.crl->name},
               {"next_update", tls::FormatDate(expiries.crl->at)}});
  }
}

}  // namespace quorate::server
