// Finds the nodes whose certificates expire soon or have lost an advertised host, or whose CA file
// has an unusable part.
#include <chrono>
#include <optional>
#include <string>

#include "client/common/expiry.h"
#include "src/diagnosis/diagnosis.h"
#include "src/format/escape.h"

namespace quorate::diagnosis {
namespace {

// The time left for the certificate at `path`, if it is in its warning period.
std::optional<std::chrono::seconds> TimeLeftIfExpiring(const Json& sample, const char* path) {
  const auto days = NumberAt(sample.value("expiring", Json::object()), path);
  if (!days) return std::nullopt;
  return std::chrono::floor<std::chrono::seconds>(*days * std::chrono::days(1));
}

}  // namespace

void FindUnusableAuthorities(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    if (!node.has_history()) continue;
    for (const Json& error : node.samples().back().json->value("authority_errors", Json::array())) {
      findings.push_back(
          {Kind::kCertificate,
           NameOf(node) + ": a part of its CA file is unusable, so revocations may be missing. " +
               Escape(error.get<std::string>()),
           "convert or remove that part, and check the file with `quorate certs show FILE`. The "
           "node reloads it without a restart",
           {node.id()}});
    }
  }
}

void FindLostCertificateHosts(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    if (!node.has_history()) continue;
    for (const Json& host : node.samples().back().json->value("lost_hosts", Json::array())) {
      findings.push_back(
          {Kind::kCertificate,
           NameOf(node) + ": its reloaded certificate lacks the advertised host " +
               Escape(host.get<std::string>()) + ", so clients that connect to that host reject it",
           "add the host to the certificate that the node's log names (`quorate certs create DIR "
           "--hosts ID=HOST --renew` for a member's). The node reloads it without a restart",
           {node.id()}});
    }
  }
}

void FindExpiringCertificates(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    if (!node.has_history()) continue;
    const Json& sample = *node.samples().back().json;
    const auto own = TimeLeftIfExpiring(sample, "/certificate_days");
    const auto authority = TimeLeftIfExpiring(sample, "/authority_days");
    if (authority) {
      findings.push_back(
          {Kind::kCertificate,
           NameOf(node) + ": a CA certificate that it relies on " +
               DescribeTimeToExpiry(*authority),
           "find the CA in the node's log, then rotate it (docs/operations/tls.md) or remove it "
           "from the CA file if it is unused",
           {node.id()}});
    }
    // Renewal does not help a certificate that expires together with its CA.
    if (!own || own == authority) continue;
    findings.push_back(
        {Kind::kCertificate,
         NameOf(node) + ": its certificate " + DescribeTimeToExpiry(*own) +
             (own->count() < 0 ? ", so new TLS connections fail" : ""),
         "renew the certificate that the node's log names (`quorate certs create DIR --hosts "
         "ID=HOST --renew` for a member's). The node reloads it without a restart",
         {node.id()}});
  }
}

}  // namespace quorate::diagnosis
