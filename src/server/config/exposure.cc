#include "src/server/config/exposure.h"

#include <algorithm>
#include <format>

#include "src/format/loopback.h"
#include "src/server/config/options.h"
#include "src/server/util/logger.h"
#include "storage/state/access/access_control.h"

namespace quorate::server {
namespace {

bool IsAccessControlOn(const storage::AccessPolicy* access) {
  return access != nullptr && access->enforced;
}

}  // namespace

Exposure::Exposure(const ServerOptions& options, const IsReachable& is_reachable)
    : ports_{{Port::kPeers, "--peer-addr", options.peer_address},
             {Port::kClients, "--client-addr", options.client_address},
             {Port::kHttp, "--http-addr", options.http_address}},
      insecure_(options.insecure),
      mixed_(options.tls.allow_plaintext),
      own_etcd_tls_(options.etcd.tls.enabled()) {
  if (options.etcd.enabled()) ports_.push_back({Port::kEtcd, "--etcd-addr", options.etcd.address});
  for (Entry& entry : ports_) {
    entry.reachable = is_reachable(entry.port, entry.address);
    if (entry.reachable) entry.state = StateIfReachable(entry.port, options);
  }
}

Exposure::State Exposure::StateIfReachable(Port port, const ServerOptions& options) {
  if (port == Port::kHttp && !options.http_api) return State::kClosed;
  const TlsOptions& tls = port == Port::kEtcd ? options.etcd_port_tls() : options.tls;
  if (!tls.enabled() || tls.allow_plaintext) return State::kOpen;
  if (port == Port::kPeers || tls.require_client_certificate) return State::kClosed;
  // Access control needs member certificates, even if the etcd port has its own.
  return options.tls.enabled() ? State::kNeedsAccessControl : State::kOpen;
}

Exposure Exposure::After(const ServerOptions& options) const {
  return {options, [this](Port /*port*/, const HostPort& address) {
            const auto bound = std::ranges::find_if(
                ports_, [&](const Entry& entry) { return entry.address.host == address.host; });
            return bound != ports_.end() ? bound->reachable : !IsLoopback(address);
          }};
}

Validation<> Exposure::Validate() const {
  const std::string open = Describe(State::kOpen);
  if (open.empty() || insecure_) return {};
  return std::unexpected(
      "insecure settings: other machines could read and write all keys through " + open +
      ". Either set up mutual TLS (`quorate certs create --help`, docs/operations/tls.md) or, on a "
      "trusted network, add the line `insecure = true` to the configuration file (or pass "
      "--insecure, or set QUORATE_INSECURE=true)" +
      Advice());
}

std::string Exposure::Advice() const {
  if (own_etcd_tls_ && Has(Port::kEtcd, State::kOpen)) {
    return ". The etcd port must demand a certificate of --etcd-tls-authority, because passwords "
           "need member certificates";
  }
  if (mixed_) return ". --tls mixed still accepts plaintext";
  return own_etcd_tls_ ? ". The --etcd-tls flags protect only the etcd port" : "";
}

bool Exposure::ReliesOnAccessControl(Port port) const {
  return !insecure_ && Has(port, State::kNeedsAccessControl);
}

bool Exposure::IsOpenToAll(const storage::AccessPolicy* access) const {
  return insecure_ && std::ranges::any_of(ports_, [access](const Entry& entry) {
           return entry.state == State::kOpen ||
                  (entry.state == State::kNeedsAccessControl && !IsAccessControlOn(access));
         });
}

void Exposure::LogWarning(const storage::AccessPolicy* access, const Logger& log) const {
  if (IsOpenToAll(access)) {
    return log.Warn(
        "authentication is not enforced: any host that can reach this node's ports can read and "
        "write all keys",
        {{"way_out", "set up mutual TLS, and remove --insecure: see docs/operations/tls.md"}});
  }
  const std::string waiting = Describe(State::kNeedsAccessControl);
  if (waiting.empty() || IsAccessControlOn(access)) return;
  log.Warn("while access control is off, these ports deny callers without a client certificate",
           {{"ports", waiting},
            {"way_out", "run `quorate access on`: see docs/operations/access-control.md"}});
}

bool Exposure::Has(Port port, State state) const {
  return std::ranges::any_of(
      ports_, [&](const Entry& entry) { return entry.port == port && entry.state == state; });
}

std::string Exposure::Describe(State state) const {
  std::string text;
  for (const Entry& entry : ports_) {
    if (entry.state != state) continue;
    text += std::format("{}{} {}", text.empty() ? "" : ", ", entry.flag, entry.address.ToString());
  }
  return text;
}

}  // namespace quorate::server
