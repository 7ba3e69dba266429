// Finds the client certificates that are in use and expire soon.
#include <algorithm>
#include <chrono>
#include <map>
#include <tuple>
#include <utility>

#include "client/common/expiry.h"
#include "src/diagnosis/diagnosis.h"
#include "src/format/escape.h"

namespace quorate::diagnosis {
namespace {

constexpr std::size_t kMaxNamedCertificates = 20;
// A certificate with a shorter lifetime is assumed to be renewed automatically.
constexpr std::chrono::days kShortLifetime{10};

// The use of one certificate at all nodes.
struct CertificateUse {
  bool etcd_authority = false;
  std::string name{};
  std::string serial{};
  std::int64_t expires = 0;
  std::chrono::seconds left{0};
  std::chrono::seconds lifetime{0};
  Milliseconds first_ago{0};
  Milliseconds last_ago{0};  // the latest handshake, which `host` and `port` describe
  std::string host{};
  std::string port{};
  std::uint64_t connections = 0;
};

CertificateUse ParseCertificateUse(const Json& json) {
  return {.etcd_authority = json.at("etcd_authority").get<bool>(),
          .name = json.at("name").get<std::string>(),
          .serial = json.at("serial").get<std::string>(),
          .expires = json.at("expires").get<std::int64_t>(),
          .left = std::chrono::seconds(json.at("seconds_left").get<std::int64_t>()),
          .lifetime = std::chrono::seconds(json.at("lifetime_seconds").get<std::int64_t>()),
          .first_ago = Milliseconds(json.at("first_ms_ago").get<double>()),
          .last_ago = Milliseconds(json.at("last_ms_ago").get<double>()),
          .host = json.at("from").get<std::string>(),
          .port = json.at("port").get<std::string>(),
          .connections = json.at("connections").get<std::uint64_t>()};
}

// By expiry, name and serial number.
using CertificateUses =
    std::map<std::tuple<std::int64_t, std::string, std::string>, CertificateUse>;

void MergeCertificateUse(const CertificateUse& use, CertificateUses& uses) {
  const auto [found, added] = uses.try_emplace(std::tuple(use.expires, use.name, use.serial), use);
  CertificateUse& merged = found->second;
  if (added) return;
  merged.lifetime = std::min(merged.lifetime, use.lifetime);
  merged.connections += use.connections;
  merged.first_ago = std::max(merged.first_ago, use.first_ago);
  if (use.last_ago >= merged.last_ago) return;
  merged.last_ago = use.last_ago;
  merged.host = use.host;
  merged.port = use.port;
}

// Several hosts may share a name, and a restarted client may have a new address. A certificate
// from another host therefore counts only if the old one has not been used since it appeared.
bool ReplacesCertificate(const CertificateUse& newer, const CertificateUse& old) {
  return old.connections == 0 && newer.name == old.name &&
         newer.etcd_authority == old.etcd_authority && newer.expires > old.expires &&
         (newer.host == old.host ? newer.last_ago : newer.first_ago) <= old.last_ago;
}

// Connections routinely outlast a short-lived certificate, and nodes do not see its renewal. Only
// a handshake in the warning period shows that the client still depends on it.
bool NeedsRenewal(const CertificateUse& use) {
  const std::chrono::seconds period = ExpiryWarningPeriod(use.lifetime);
  return use.lifetime < kShortLifetime ? use.left + use.last_ago < period : use.left < period;
}

Finding ClientCertificateFinding(const CertificateUse& use) {
  return {Kind::kClientCert,
          "the certificate of client '" + Escape(use.name) + "' (serial " + Escape(use.serial) +
              ") " + DescribeTimeToExpiry(use.left) + ". It last connected from " +
              Escape(use.host) + " to the " + Escape(use.port) + " port " +
              FormatDuration(use.last_ago) + " ago, and has " + std::to_string(use.connections) +
              (use.connections == 1 ? " open connection" : " open connections"),
          std::string(use.etcd_authority
                          ? "renew it with the CA of --etcd-tls-authority"
                          : "renew it (`quorate certs create DIR --clients NAME --renew`)") +
              ", install it on the client, and let the client reconnect",
          {}};
}

}  // namespace

void FindExpiringClientCertificates(const Histories& nodes, Findings& findings) {
  CertificateUses uses;
  for (const NodeHistory& node : nodes) {
    const Json* reported = node.client_certificates();
    if (reported == nullptr) continue;
    for (const Json& one : *reported) MergeCertificateUse(ParseCertificateUse(one), uses);
  }
  std::size_t expiring = 0;
  for (const auto& entry : uses) {
    const CertificateUse& use = entry.second;
    const auto replaces = [&](const auto& other) { return ReplacesCertificate(other.second, use); };
    if (!NeedsRenewal(use) || std::ranges::any_of(uses, replaces)) continue;
    if (++expiring <= kMaxNamedCertificates) findings.push_back(ClientCertificateFinding(use));
  }
  if (expiring <= kMaxNamedCertificates) return;
  findings.push_back({Kind::kClientCert,
                      "further client certificates expire soon (at least " +
                          std::to_string(expiring - kMaxNamedCertificates) + ")",
                      "renew those above, which expire first, and run `quorate doctor` again",
                      {}});
}

}  // namespace quorate::diagnosis
