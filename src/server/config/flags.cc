#include "src/server/config/flags.h"

#include <algorithm>
#include <boost/asio/ip/address.hpp>
#include <format>
#include <optional>
#include <utility>

#include "client/common/quantity.h"
#include "client/common/utf8.h"
#include "client/common/validation.h"
#include "raft/membership.h"
#include "src/format/loopback.h"
#include "src/server/config/memory_flags.h"

namespace quorate::server {
namespace {

// Nobody can delete a stored result, and a reader can create one, so results must not fill the
// database. They get a quarter of it, as the history does, which leaves half for current values.
std::uint64_t IdempotencyLimit(const ServerOptions& options) {
  const std::uint64_t own = options.service.max_idempotency_bytes;
  const std::uint64_t database = options.replica.max_database_bytes;
  return database == 0 ? own : std::min(own, database / 4);
}

// Keeps the first error, prefixed with the source of the flag.
class FlagErrors {
 public:
  explicit FlagErrors(const std::function<std::string(const std::string&)>& source)
      : source_(source) {}

  void Add(const std::string& flag, const std::string& message) {
    if (first_.empty()) first_ = source_(flag) + ": " + message;
  }
  const std::string& first() const { return first_; }

 private:
  const std::function<std::string(const std::string&)>& source_;
  std::string first_;
};

bool IsWildcard(const HostPort& address) {
  return address.host == "0.0.0.0" || address.host == "::";
}

// Clients and peers cannot parse a message with an address that is not UTF-8.
Validation<> ValidatePublishedHost(const HostPort& address) {
  if (FindInvalidUtf8(address.host) == std::string_view::npos) return {};
  return std::unexpected("the host " + Quoted(address.host) + " is not UTF-8");
}

Validation<> ValidateInitialMembers(const Members& members) {
  if (members.size() > raft::kMaxMembers) {
    return std::unexpected(
        std::format("{} members; the limit is {}", members.size(), raft::kMaxMembers));
  }
  for (auto i = members.begin(); i != members.end(); ++i) {
    if (auto valid = ValidatePublishedHost(i->second); !valid) return valid;
    for (auto j = std::next(i); j != members.end(); ++j) {
      if (i->second == j->second) {
        return std::unexpected(std::format("members {} and {} have the same address {}", i->first,
                                           j->first, i->second.ToString()));
      }
    }
  }
  return {};
}

void ValidateRoutes(const ServerOptions& options, FlagErrors& errors) {
  for (const auto& [id, address] : options.peer_routes) {
    const bool unknown = !options.cluster.empty() && !options.cluster.contains(id);
    // After the first start the cluster may have members that --cluster does not name.
    if (id == options.id || (unknown && options.bootstrap)) {
      errors.Add("peer-route", std::format("{} is not another member in --cluster {}", id,
                                           FormatMembers(options.cluster)));
    }
  }
}

void CompletePeerAddress(const Flags& flags, FlagErrors& errors, ServerOptions& options) {
  const auto own = options.cluster.find(options.id);
  if (own == options.cluster.end() && flags.join.empty()) {
    return errors.Add("id", std::format("{} is not a member in --cluster {}", options.id,
                                        FormatMembers(options.cluster)));
  }
  if (options.peer_address.port != 0) return;
  if (own != options.cluster.end()) {
    options.peer_address = own->second;
  } else {
    errors.Add("peer-addr", "is missing; --join requires an address to listen on for peers");
  }
}

void CompleteAddresses(const Flags& flags, FlagErrors& errors, ServerOptions& options) {
  options.join = *ParseHostPorts(flags.join);
  if (const auto valid = ValidateInitialMembers(options.cluster); !valid) {
    errors.Add("cluster", valid.error());
  }
  CompletePeerAddress(flags, errors, options);
  ValidateRoutes(options, errors);
  HostPort& advertised = options.advertised_client_address;
  if (advertised.port == 0) advertised = options.client_address;
  if (const auto valid = ValidatePublishedHost(advertised); !valid) {
    errors.Add("advertise-client-addr", valid.error());
  }
  if (IsWildcard(advertised)) {
    errors.Add("client-addr", "'" + options.client_address.ToString() +
                                  "' is a wildcard address, which clients cannot connect to. Add "
                                  "--advertise-client-addr");
  }
}

void CompleteTls(const Flags& flags, FlagErrors& errors, ServerOptions& options) {
  const tls::Files& own = options.tls.files;
  const std::string* const files[] = {&own.ca, &own.certificate, &own.key};
  const auto given = std::ranges::count_if(files, [](const auto* file) { return !file->empty(); });
  if (given != 0 && given != 3) {
    errors.Add("tls-certificate",
               "must be used with --tls-authority and --tls-key: members authenticate each other "
               "with mutual TLS, which needs all three");
  }
  for (const auto& [flag, value] :
       {std::pair("tls", &flags.tls), std::pair("tls-clients", &flags.tls_clients)}) {
    if (given > 0 || value->empty()) continue;
    if (value == &flags.tls_clients && !options.etcd.tls.files.certificate.empty()) continue;
    errors.Add(flag, "'" + *value +
                         "' requires TLS. Set --tls-authority, --tls-certificate and --tls-key");
  }
  options.tls.allow_plaintext = flags.tls == "mixed";
  options.tls.require_client_certificate = flags.tls_clients != "any";
}

void CompleteEtcdTls(const Flags& flags, FlagErrors& errors, ServerOptions& options) {
  tls::Files& files = options.etcd.tls.files;
  if (files.certificate.empty()) {
    if (!files.key.empty()) errors.Add("etcd-tls-key", "requires --etcd-tls-certificate");
    if (!files.ca.empty()) {
      errors.Add("etcd-tls-authority", "requires --etcd-tls-certificate and --etcd-tls-key");
    }
    return;
  }
  if (files.key.empty()) errors.Add("etcd-tls-certificate", "requires --etcd-tls-key");
  if (!options.etcd.enabled()) errors.Add("etcd-tls-certificate", "requires --etcd-addr");
  if (files.ca.empty() && flags.tls_clients == "certified") {
    errors.Add("tls-clients",
               "'certified' requires --etcd-tls-authority. Without this setting, only the etcd "
               "port admits clients without a certificate");
  }
  files.external = true;
  options.etcd.tls.require_client_certificate =
      !files.ca.empty() && options.tls.require_client_certificate;
}

// Checks an advertised URL, and adds the default scheme for the port's TLS options.
void CompleteUrl(const std::string& flag, const TlsOptions& port, FlagErrors& errors,
                 PortUrl& url) {
  if (const auto valid = ValidatePublishedHost(url.address); !valid)
    errors.Add(flag, valid.error());
  if (IsWildcard(url.address)) {
    errors.Add(flag,
               "'" + url.ToString() + "' is a wildcard address, which clients cannot connect to");
  }
  // During a migration to TLS, clients that still use plaintext must be able to follow the URL.
  const bool requires_tls = port.enabled() && !port.allow_plaintext;
  if (url.scheme.empty()) url.scheme = requires_tls ? "https" : "http";
}

// Uses the completed addresses and TLS options.
void CompleteEtcd(const Flags& flags, FlagErrors& errors, ServerOptions& options) {
  EtcdOptions& etcd = options.etcd;
  if (!etcd.enabled()) {
    if (!flags.advertise_etcd_addr.empty())
      errors.Add("advertise-etcd-addr", "requires --etcd-addr");
    return;
  }
  // etcd's clients watch at every node, so followers must learn of commits sooner.
  options.replica.raft.append_spacing /= 4;
  etcd.advertised.address = etcd.address;
  if (!flags.advertise_etcd_addr.empty()) {
    etcd.advertised = *ParsePortUrl(flags.advertise_etcd_addr);
  } else if (IsWildcard(etcd.address)) {
    etcd.advertised.address.host = options.advertised_client_address.host;
  }
  CompleteUrl("advertise-etcd-addr", options.etcd_port_tls(), errors, etcd.advertised);
}

// Where clients of other members find /v1/. A loopback address would name their own machine, unless
// the members share it.
std::optional<PortUrl> DefaultHttpUrl(const ServerOptions& options) {
  const auto listed = options.cluster.find(options.id);
  const HostPort& peer = listed == options.cluster.end() ? options.peer_address : listed->second;
  const HostPort& client = options.advertised_client_address;
  HostPort address = options.http_address;
  if (IsWildcard(address)) {
    address.host = !options.http_api ? "127.0.0.1" : (IsLoopback(client) ? peer : client).host;
  }
  const bool reachable =
      IsLoopback(address) ? IsLoopback(peer) : options.http_api && !IsWildcard(address);
  const bool usable = reachable && ValidatePublishedHost(address);
  return usable ? std::optional(PortUrl{.scheme = "", .address = address}) : std::nullopt;
}

// Uses the completed addresses and TLS options.
void CompleteHttp(const Flags& flags, FlagErrors& errors, ServerOptions& options) {
  std::optional<PortUrl>& url = options.advertised_http;
  url = flags.advertise_http_addr.empty() ? DefaultHttpUrl(options)
                                          : *ParsePortUrl(flags.advertise_http_addr);
  if (url) CompleteUrl("advertise-http-addr", options.tls, errors, *url);
}

void CompleteTuning(const Flags& flags, FlagErrors& errors, ServerOptions& options) {
  ReplicaOptions& replica = options.replica;
  if (replica.raft.election < 4 * replica.raft.heartbeat) {
    errors.Add(
        "election-timeout",
        std::format("'{}' is less than four heartbeats (--heartbeat {}): one delayed packet "
                    "could trigger an election",
                    FormatDuration(replica.raft.election), FormatDuration(replica.raft.heartbeat)));
  }
  const std::string too_small = "'" + FormatSize(replica.log_max_bytes) + "' is less than ";
  if (replica.log_max_bytes < 4 * options.log.segment_bytes) {
    errors.Add("log-max",
               too_small + "four times --segment-bytes " + FormatSize(options.log.segment_bytes));
  }
  if (replica.log_max_bytes < replica.log_retain_bytes) {
    errors.Add("log-max", too_small + "--log-retain " + FormatSize(replica.log_retain_bytes));
  }
  replica.flush_bytes = std::min(replica.flush_bytes, replica.log_max_bytes / 4);
  options.database.max_bytes = replica.max_database_bytes;
  options.database.min_free_bytes = replica.min_free_bytes;
  replica.snapshots.leave_free_bytes = options.log.segment_bytes;
  if (const auto valid = ApplyMemoryFlags(flags.memory, options); !valid)
    errors.Add("memory", valid.error());
  // All members apply the same writes, so they would flush and compact at the same time. Slightly
  // different thresholds keep one of them responsive.
  const std::uint64_t sixteenths_less = options.id % 3;
  options.database.memtable_bytes -= options.database.memtable_bytes / 16 * sixteenths_less;
  replica.flush_bytes -= replica.flush_bytes / 16 * sixteenths_less;
  options.service.max_idempotency_bytes = IdempotencyLimit(options);
}

}  // namespace

Parsed<ServerOptions> BuildOptions(const Flags& flags,
                                   const std::function<std::string(const std::string&)>& source) {
  constexpr std::size_t kMaxNameBytes = 64;
  ServerOptions options = flags.options;
  FlagErrors errors(source);
  if (!options.restore.empty() && !options.bootstrap) {
    errors.Add("restore", "requires --bootstrap, because it creates a new data directory");
  }
  if (options.id == 0) {
    errors.Add("id",
               "is missing: expected this node's ID in --cluster, 1 or higher. For a throwaway "
               "node, run quorated --dev");
  }
  if (options.cluster.empty() && flags.join.empty())
    errors.Add("cluster", "is missing; expected 1=host:port,2=host:port,...");
  if (options.bootstrap && !flags.join.empty())
    errors.Add("join", "cannot be used with --bootstrap, which creates a new cluster");
  if (options.data_dir.empty() && !options.dev)
    errors.Add("data-dir", "is missing; expected a directory");
  if (options.client_address.port == 0)
    errors.Add("client-addr", "is missing; expected e.g. 127.0.0.1:7001");
  if (options.cluster_name.empty() || options.cluster_name.size() > kMaxNameBytes) {
    errors.Add("cluster-name", "must be 1 to 64 bytes long");
  }
  CompleteAddresses(flags, errors, options);
  CompleteTls(flags, errors, options);
  CompleteEtcdTls(flags, errors, options);
  CompleteEtcd(flags, errors, options);
  CompleteHttp(flags, errors, options);
  CompleteTuning(flags, errors, options);
  if (!errors.first().empty()) return std::unexpected(errors.first());
  return options;
}

// A default is accepted, because --print-config writes every setting.
std::vector<std::string> UnusedEtcdFlags(const ServerOptions& options) {
  const EtcdOptions& etcd = options.etcd;
  if (etcd.enabled()) return {};
  const EtcdOptions defaults;
  std::vector<std::string> unused;
  if (options.settings.at("etcd-serializable") != ToString(defaults.serializable))
    unused.emplace_back("etcd-serializable");
  if (etcd.token_ttl != defaults.token_ttl) unused.emplace_back("etcd-token-ttl");
  if (etcd.max_txn_operations != defaults.max_txn_operations)
    unused.emplace_back("etcd-max-txn-ops");
  if (etcd.max_connections != defaults.max_connections) unused.emplace_back("max-etcd-connections");
  if (!etcd.version.empty()) unused.emplace_back("etcd-version");
  return unused;
}

}  // namespace quorate::server
