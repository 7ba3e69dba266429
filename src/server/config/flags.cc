#include "src/server/config/flags.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "client/common/route.h"
#include "client/common/validation.h"
#include "raft/membership.h"
#include "src/http_api/host_names.h"
#include "src/server/config/memory_flags.h"

namespace quorate::server {
namespace {

// Nobody can delete a stored result, and a reader can create one, so results must not fill the
// database. They get a quarter of it, as the history does, which leaves half for current values.
std::uint64_t IdempotencyLimit(const Flags& flags) {
  const std::uint64_t own = *ParseSize(flags.max_idempotency_bytes);
  const std::uint64_t database = *ParseSize(flags.max_database_bytes);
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

Validation<> ValidateInitialMembers(const Members& members) {
  if (members.size() > raft::kMaxMembers) {
    return tl::make_unexpected(
        fmt::format("{} members; the limit is {}", members.size(), raft::kMaxMembers));
  }
  for (auto i = members.begin(); i != members.end(); ++i) {
    for (auto j = std::next(i); j != members.end(); ++j) {
      if (i->second == j->second) {
        return tl::make_unexpected(fmt::format("members {} and {} have the same address {}",
                                               i->first, j->first, i->second.ToString()));
      }
    }
  }
  return {};
}

void ConvertRouteFlags(const Flags& flags, FlagErrors& errors, ServerOptions& options) {
  if (flags.peer_route.empty()) return;
  options.peer_routes = *ParseMembers(flags.peer_route);
  for (const auto& [id, address] : options.peer_routes) {
    const bool unknown = !options.cluster.empty() && !options.cluster.contains(id);
    // After the first start the cluster may have members that --cluster does not name.
    if (id == options.id || (unknown && flags.bootstrap)) {
      errors.Add("peer-route",
                 fmt::format("{} is not another member in --cluster {}", id, flags.cluster));
    }
  }
}

void ConvertPeerAddressFlag(const Flags& flags, FlagErrors& errors, ServerOptions& options) {
  const auto own = options.cluster.find(options.id);
  if (own == options.cluster.end() && flags.join.empty()) {
    return errors.Add("id",
                      fmt::format("{} is not a member in --cluster {}", options.id, flags.cluster));
  }
  if (!flags.peer_addr.empty()) {
    options.peer_address = *ParseHostPort(flags.peer_addr);
  } else if (own != options.cluster.end()) {
    options.peer_address = own->second;
  } else {
    errors.Add("peer-addr", "is missing; --join requires an address to listen on for peers");
  }
}

void ConvertAddressFlags(const Flags& flags, FlagErrors& errors, ServerOptions& options) {
  if (!flags.cluster.empty()) options.cluster = *ParseMembers(flags.cluster);
  if (!flags.join.empty()) options.join = *ParseHostPorts(flags.join);
  if (const auto valid = ValidateInitialMembers(options.cluster); !valid) {
    errors.Add("cluster", valid.error());
  }
  ConvertPeerAddressFlag(flags, errors, options);
  ConvertRouteFlags(flags, errors, options);
  options.client_address = *ParseHostPort(flags.client_addr);
  options.advertised_client_address = flags.advertise_client_addr.empty()
                                          ? options.client_address
                                          : *ParseHostPort(flags.advertise_client_addr);
  options.http_address = *ParseHostPort(flags.http_addr);
  options.http_api = flags.http_api;
  options.http_allowed_hosts = *http_api::ParseHostNames(flags.http_allowed_hosts);
  options.http_api_routes = *ParseRouteList(flags.http_api_route);
  options.insecure = flags.insecure;
  if (IsWildcard(options.advertised_client_address)) {
    errors.Add("client-addr", "'" + flags.client_addr +
                                  "' is a wildcard address, which clients cannot connect to. Add "
                                  "--advertise-client-addr");
  }
}

void ConvertTlsFlags(const Flags& flags, FlagErrors& errors, ServerOptions& options) {
  const std::string* const files[] = {&flags.tls_authority, &flags.tls_certificate, &flags.tls_key};
  const auto given = std::ranges::count_if(files, [](const auto* file) { return !file->empty(); });
  if (given != 0 && given != 3) {
    errors.Add("tls-certificate",
               "must be used with --tls-authority and --tls-key: members authenticate each other "
               "with mutual TLS, which needs all three");
  }
  for (const auto& [flag, value] :
       {std::pair("tls", &flags.tls), std::pair("tls-clients", &flags.tls_clients)}) {
    if (given > 0 || value->empty()) continue;
    if (value == &flags.tls_clients && !flags.etcd_tls_certificate.empty()) continue;
    errors.Add(flag, "'" + *value +
                         "' requires TLS. Set --tls-authority, --tls-certificate and --tls-key");
  }
  options.tls = {.files = {.ca = flags.tls_authority,
                           .certificate = flags.tls_certificate,
                           .key = flags.tls_key},
                 .allow_plaintext = flags.tls == "mixed",
                 .require_client_certificate = flags.tls_clients != "any"};
}

void ConvertEtcdTlsFlags(const Flags& flags, FlagErrors& errors, ServerOptions& options) {
  const tls::Files files{.ca = flags.etcd_tls_authority,
                         .certificate = flags.etcd_tls_certificate,
                         .key = flags.etcd_tls_key,
                         .external = true};
  if (files.certificate.empty()) {
    if (!files.key.empty()) errors.Add("etcd-tls-key", "requires --etcd-tls-certificate");
    if (!files.ca.empty()) {
      errors.Add("etcd-tls-authority", "requires --etcd-tls-certificate and --etcd-tls-key");
    }
    return;
  }
  if (files.key.empty()) errors.Add("etcd-tls-certificate", "requires --etcd-tls-key");
  if (flags.etcd_addr.empty()) errors.Add("etcd-tls-certificate", "requires --etcd-addr");
  if (files.ca.empty() && flags.tls_clients == "certified") {
    errors.Add("tls-clients",
               "'certified' requires --etcd-tls-authority. Without this setting, only the etcd "
               "port admits clients without a certificate");
  }
  options.etcd.tls = {
      .files = files,
      .require_client_certificate = !files.ca.empty() && options.tls.require_client_certificate};
}

// A default is accepted, because --print-config writes every setting.
// Uses the converted addresses and TLS options.
void ConvertEtcdFlags(const Flags& flags, FlagErrors& errors, ServerOptions& options) {
  if (flags.etcd_addr.empty()) {
    if (!flags.advertise_etcd_addr.empty())
      errors.Add("advertise-etcd-addr", "requires --etcd-addr");
    return;
  }
  // etcd's clients watch at every node, so followers must learn of commits sooner.
  options.replica.raft.append_spacing /= 4;
  EtcdOptions& etcd = options.etcd;
  etcd.address = *ParseHostPort(flags.etcd_addr);
  etcd.serializable = *etcd_api::ParseSerializableLevel(flags.etcd_serializable);
  etcd.token_ttl = std::chrono::ceil<std::chrono::seconds>(*ParseDuration(flags.etcd_token_ttl));
  if (!flags.etcd_version.empty()) etcd.version = flags.etcd_version;
  etcd.max_txn_operations = static_cast<int>(flags.etcd_max_txn_ops);
  etcd.max_connections = flags.max_etcd_connections;
  etcd.advertised.address = etcd.address;
  if (!flags.advertise_etcd_addr.empty()) {
    etcd.advertised = *ParseEtcdUrl(flags.advertise_etcd_addr);
  } else if (IsWildcard(etcd.address)) {
    etcd.advertised.address.host = options.advertised_client_address.host;
  }
  if (IsWildcard(etcd.advertised.address)) {
    errors.Add("advertise-etcd-addr",
               "'" + flags.advertise_etcd_addr +
                   "' is a wildcard address, which clients cannot connect to");
  }
  // During a migration to TLS, clients that still use plaintext must be able to follow the URL.
  const TlsOptions& port = options.etcd_port_tls();
  const bool requires_tls = port.enabled() && !port.allow_plaintext;
  if (etcd.advertised.scheme.empty()) etcd.advertised.scheme = requires_tls ? "https" : "http";
}

void ConvertTuningFlags(const Flags& flags, FlagErrors& errors, ServerOptions& options) {
  options.replica.raft.heartbeat = *ParseDuration(flags.heartbeat);
  options.replica.raft.election = *ParseDuration(flags.election_timeout);
  if (options.replica.raft.election < 4 * options.replica.raft.heartbeat) {
    errors.Add("election-timeout",
               "'" + flags.election_timeout + "' is less than four heartbeats (--heartbeat " +
                   flags.heartbeat + "): one delayed packet could trigger an election");
  }
  options.transfer_leader_when_slow = flags.hand_over_when_slow == "on";
  options.replica.raft.feature_hold =
      ParseNumber<std::uint32_t>(flags.hold_feature_version).value_or(0);
  options.replica.raft.lease_reads = flags.lease_reads == "on";
  options.log.segment_bytes = *ParseSize(flags.segment_bytes);
  ReplicaOptions& replica = options.replica;
  replica.log_retain_bytes = *ParseSize(flags.log_retain);
  replica.log_max_bytes = *ParseSize(flags.log_max);
  if (replica.log_max_bytes < 4 * options.log.segment_bytes) {
    errors.Add("log-max", "'" + flags.log_max + "' is less than four times --segment-bytes " +
                              flags.segment_bytes);
  }
  if (replica.log_max_bytes < replica.log_retain_bytes) {
    errors.Add("log-max", "'" + flags.log_max + "' is less than --log-retain " + flags.log_retain);
  }
  replica.flush_bytes = std::min(replica.flush_bytes, replica.log_max_bytes / 4);
  replica.min_free_bytes = *ParseSize(flags.min_free_bytes);
  replica.max_database_bytes = *ParseSize(flags.max_database_bytes);
  options.database.max_bytes = replica.max_database_bytes;
  options.database.min_free_bytes = replica.min_free_bytes;
  replica.snapshots.leave_free_bytes = options.log.segment_bytes;
  replica.snapshots.rate = *ParseSize(flags.snapshot_rate);
  if (const auto valid = ApplyMemoryFlags(flags, options); !valid)
    errors.Add("memory", valid.error());
  // All members apply the same writes, so they would flush and compact at the same time. Slightly
  // different thresholds keep one of them responsive.
  const std::uint64_t sixteenths_less = flags.id % 3;
  options.database.memtable_bytes -= options.database.memtable_bytes / 16 * sixteenths_less;
  replica.flush_bytes -= replica.flush_bytes / 16 * sixteenths_less;
  options.verify_interval = *ParseDuration(flags.verify_interval);
  options.database.verify_rate = *ParseSize(flags.verify_rate);
  options.service.max_in_flight_bytes = *ParseSize(flags.max_in_flight_bytes);
  if (flags.slow_request != kAutomatic) {
    options.service.slow_request = *ParseDuration(flags.slow_request);
  }
  options.service.max_idempotency_bytes = IdempotencyLimit(flags);
  options.service.max_connections = flags.max_connections;
  options.max_http_streams = flags.max_http_streams;
  if (!flags.otlp_endpoint.empty()) {
    options.traces.collector = *ParseCollectorUrl(flags.otlp_endpoint);
  }
  options.traces.sample = flags.trace_sample;
}

void ConvertLoggingFlags(const Flags& flags, ServerOptions& options) {
  const std::map<std::string, spdlog::level::level_enum> levels = {{"debug", spdlog::level::debug},
                                                                   {"info", spdlog::level::info},
                                                                   {"warn", spdlog::level::warn},
                                                                   {"error", spdlog::level::err}};
  options.log_level = levels.at(flags.log_level);
  options.log_format = flags.log_format == "json" ? LogFormat::kJson : LogFormat::kText;
  options.log_file = flags.log_file;
}

}  // namespace

Parsed<ServerOptions> BuildOptions(const Flags& flags,
                                   const std::function<std::string(const std::string&)>& source) {
  constexpr std::size_t kMaxNameBytes = 64;
  ServerOptions options;
  FlagErrors errors(source);
  options.dev = flags.dev;
  options.id = flags.id;
  options.cluster_name = flags.cluster_name;
  options.zone = flags.zone;
  options.leader_priority = flags.leader_priority;
  options.data_dir = flags.data_dir;
  options.bootstrap = flags.bootstrap;
  options.restore = flags.restore;
  options.recover_alone = flags.recover_alone;
  if (!flags.restore.empty() && !flags.bootstrap) {
    errors.Add("restore", "requires --bootstrap, because it creates a new data directory");
  }
  if (flags.id == 0) {
    errors.Add("id",
               "is missing: expected this node's ID in --cluster, 1 or higher. For a throwaway "
               "node, run quorated --dev");
  }
  if (flags.cluster.empty() && flags.join.empty())
    errors.Add("cluster", "is missing; expected 1=host:port,2=host:port,...");
  if (flags.bootstrap && !flags.join.empty())
    errors.Add("join", "cannot be used with --bootstrap, which creates a new cluster");
  if (flags.data_dir.empty() && !flags.dev)
    errors.Add("data-dir", "is missing; expected a directory");
  if (flags.client_addr.empty())
    errors.Add("client-addr", "is missing; expected e.g. 127.0.0.1:7001");
  if (flags.cluster_name.empty() || flags.cluster_name.size() > kMaxNameBytes) {
    errors.Add("cluster-name", "must be 1 to 64 bytes long");
  }
  ConvertLoggingFlags(flags, options);
  if (errors.first().empty()) ConvertAddressFlags(flags, errors, options);
  ConvertTlsFlags(flags, errors, options);
  ConvertEtcdTlsFlags(flags, errors, options);
  if (errors.first().empty()) ConvertEtcdFlags(flags, errors, options);
  if (errors.first().empty()) ConvertTuningFlags(flags, errors, options);
  if (!errors.first().empty()) return tl::make_unexpected(errors.first());
  return options;
}

std::vector<std::string> UnusedEtcdFlags(const Flags& flags) {
  if (!flags.etcd_addr.empty()) return {};
  const Flags defaults;
  std::vector<std::string> unused;
  if (flags.etcd_serializable != defaults.etcd_serializable)
    unused.emplace_back("etcd-serializable");
  if (*ParseDuration(flags.etcd_token_ttl) != *ParseDuration(defaults.etcd_token_ttl))
    unused.emplace_back("etcd-token-ttl");
  if (flags.etcd_max_txn_ops != defaults.etcd_max_txn_ops) unused.emplace_back("etcd-max-txn-ops");
  if (flags.max_etcd_connections != defaults.max_etcd_connections)
    unused.emplace_back("max-etcd-connections");
  if (!flags.etcd_version.empty()) unused.emplace_back("etcd-version");
  return unused;
}

}  // namespace quorate::server
