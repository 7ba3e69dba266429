#include "src/server/net/client_certificates.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <iterator>
#include <optional>
#include <utility>

#include "client/tls/certificate_expiry.h"

namespace quorate::server {

tls::Date ClientCertificates::Use::WarningStart() const {
  return tls::Expiry{.at = expires, .name = {}, .lifetime = lifetime}.WarningStart();
}

std::shared_ptr<void> ClientCertificates::Record(const tls::Certificate& certificate,
                                                 const std::string& host, std::string_view port,
                                                 raft::Time now) {
  constexpr std::size_t kMaxTextBytes = 128;
  const std::optional<tls::Identity>& identity = certificate.identity;
  if (identity && identity->member != 0) return nullptr;  // each node reports its own
  Use use{.name = (identity ? identity->client : certificate.subject).substr(0, kMaxTextBytes),
          .serial = certificate.serial.substr(0, kMaxTextBytes),
          .expires = certificate.not_after,
          .lifetime = certificate.not_after - certificate.not_before,
          .first_seen = now,
          .last_seen = now,
          .host = host,
          .port = std::string(port)};
  const MutexLock lock(mutex_);
  ForgetReplaced(use);
  const auto [found, added] = entries_.try_emplace(Key(use.name, use.serial, use.expires));
  Entry& entry = found->second;
  if (!added) use.first_seen = entry.use.first_seen;
  entry.use = std::move(use);
  std::shared_ptr<void> token = entry.token;
  if (entries_.size() > kMaxRemembered) ForgetUnused(now);
  if (entries_.size() > kMaxRemembered) {
    entries_.erase(std::ranges::max_element(
        entries_, {}, [](const auto& one) { return one.second.use.WarningStart(); }));
  }
  return token;
}

void ClientCertificates::ForgetReplaced(const Use& newer) {
  auto next = entries_.lower_bound(Key(newer.name, "", tls::Date::min()));
  while (next != entries_.end() && next->second.use.name == newer.name) {
    const Entry& entry = next->second;
    const bool replaced = entry.connections() == 0 && entry.use.host == newer.host &&
                          entry.use.expires < newer.expires;
    next = replaced ? entries_.erase(next) : std::next(next);
  }
}

void ClientCertificates::ForgetUnused(raft::Time now) {
  static constexpr std::chrono::hours kRemembered{26};  // covers a daily job
  std::erase_if(entries_, [now](const auto& one) {
    return one.second.connections() == 0 && now - one.second.use.last_seen > kRemembered;
  });
}

std::vector<ClientCertificates::Use> ClientCertificates::Report(raft::Time now) {
  std::vector<Use> uses;
  {
    const MutexLock lock(mutex_);
    ForgetUnused(now);
    for (const auto& [key, entry] : entries_) {
      uses.emplace_back(entry.use).connections = entry.connections();
    }
  }
  std::ranges::sort(uses, {}, &Use::WarningStart);
  if (uses.size() > 2 * kMaxReported) {
    std::ranges::sort(uses.begin() + kMaxReported, uses.end(), std::greater(), &Use::first_seen);
    uses.resize(2 * kMaxReported);
  }
  return uses;
}

}  // namespace quorate::server
