#include "src/server/config/etcd_hints.h"

#include <algorithm>
#include <array>
#include <format>

#include "src/gateway/message/message.h"

namespace quorate::server {
namespace {

struct EtcdHint {
  std::array<std::string_view, 4> flags;
  std::string_view advice;
};

constexpr EtcdHint kEtcdHints[] = {
    {{"name"}, "use --id NUMBER: members have numbers instead of names"},
    {{"data-dir", "wal-dir"},
     "use --data-dir with a new directory, and quorate-convert for etcd's data"},
    {{"config-file"}, "use --config, with a file in the format of --print-config"},
    {{"listen-client-urls"}, "use --etcd-addr HOST:PORT, with 0.0.0.0 for several addresses"},
    {{"advertise-client-urls"}, "use --advertise-etcd-addr"},
    {{"listen-peer-urls"}, "use --peer-addr HOST:PORT"},
    {{"listen-metrics-urls"}, "use --http-addr HOST:PORT. etcd's metrics are on the etcd port"},
    {{"initial-cluster", "initial-advertise-peer-urls", "discovery", "discovery-srv"},
     "use --cluster 1=HOST:PORT,2=HOST:PORT,... with the peer addresses"},
    {{"initial-cluster-state"}, "use --bootstrap for a new cluster, or --join for an existing one"},
    {{"initial-cluster-token"}, "use --cluster-name"},
    {{"force-new-cluster"}, "use --recover-alone"},
    {{"cert-file"}, "use --etcd-tls-certificate"},
    {{"key-file"}, "use --etcd-tls-key"},
    {{"trusted-ca-file", "client-cert-auth"},
     "use --etcd-tls-authority FILE, which also requires client certificates"},
    {{"client-crl-file"}, "append the list in PEM format to the file of --etcd-tls-authority"},
    {{"peer-cert-file"}, "use --tls-certificate, with a file from `quorate certs create`"},
    {{"peer-key-file"}, "use --tls-key, with a file from `quorate certs create`"},
    {{"peer-trusted-ca-file", "peer-client-cert-auth"},
     "use --tls-authority, with a file from `quorate certs create`"},
    {{"auto-tls", "peer-auto-tls"}, "create certificates with `quorate certs create`"},
    {{"cipher-suites", "tls-min-version"}, "remove it: the TLS versions and ciphers are fixed"},
    {{"host-whitelist"}, "use --http-allowed-hosts"},
    {{"auth-token", "auth-token-ttl"}, "use --etcd-token-ttl. Tokens need no other setting"},
    {{"heartbeat-interval"}, "use --heartbeat with a unit, such as 100ms"},
    {{"election-timeout"}, "use --election-timeout with a unit, such as 1000ms"},
    {{"quota-backend-bytes"}, "use --max-database-bytes"},
    {{"snapshot-count", "max-snapshots", "max-wals"}, "use --log-retain, which is a size"},
    {{"auto-compaction-mode", "auto-compaction-retention"},
     "run `quorate history on --retention DURATION`"},
    {{"max-txn-ops"}, "use --etcd-max-txn-ops"},
    {{"max-request-bytes"}, "remove it: the limit is fixed (docs/reference/etcd-api.md)"},
    {{"initial-corrupt-check", "corrupt-check-time"}, "use --verify-interval"},
    {{"watch-progress-notify-interval"}, "remove it: the interval is fixed"},
    {{"feature-gates", "enable-v2", "enable-pprof"}, "remove it: there is no equivalent"},
    {{"metrics", "enable-grpc-gateway", "pre-vote", "strict-reconfig-check"},
     "remove it: this is always on"},
    {{"log-level", "debug"}, "use --log-level"},
    {{"log-format", "logger"}, "use --log-format"},
    {{"log-outputs"}, "use --log-file"},
};

std::string_view FindEtcdHint(std::string_view flag) {
  constexpr std::string_view kExperimental = "experimental-";
  if (flag.starts_with(kExperimental)) flag.remove_prefix(kExperimental.size());
  if (flag.empty()) return {};
  for (const EtcdHint& hint : kEtcdHints) {
    if (std::ranges::find(hint.flags, flag) != hint.flags.end()) return hint.advice;
  }
  return {};
}

}  // namespace

std::string_view EtcdFlagHint(std::string_view word) {
  if (!word.starts_with('-')) return {};
  return FindEtcdHint(word.substr(word.starts_with("--") ? 2 : 1));
}

std::vector<std::string> EtcdVariableHints(const char* const* environment) {
  constexpr std::string_view kEtcdPrefix = "ETCD_";
  std::vector<std::string> hints;
  for (; *environment != nullptr; ++environment) {
    const std::string_view variable(*environment);
    const std::string_view name = variable.substr(0, variable.find('='));
    if (!name.starts_with(kEtcdPrefix)) continue;
    std::string flag = ToLowerCase(name.substr(kEtcdPrefix.size()));
    std::ranges::replace(flag, '_', '-');
    const std::string_view advice = FindEtcdHint(flag);
    if (!advice.empty())
      hints.push_back(std::format("etcd's variable {} is ignored; {}", name, advice));
  }
  return hints;
}

}  // namespace quorate::server
