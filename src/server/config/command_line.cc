#include "src/server/config/command_line.h"

#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <sstream>
#include <utility>

#include "client/common/address.h"
#include "client/common/route.h"
#include "client/proto/limits.h"
#include "src/flags/program.h"
#include "src/format/version.h"
#include "src/http_api/host_names.h"
#include "src/server/config/dev_mode.h"
#include "src/server/config/etcd_hints.h"
#include "src/server/config/flags.h"
#include "src/server/peer/placement.h"

namespace quorate::server {
namespace {

constexpr const char* kExamples = R"(
Examples:
  Start a throwaway node for development:
    quorated --dev
  Also serve the etcd API, on the port that etcdctl uses by default:
    quorated --dev --etcd-addr 127.0.0.1:2379
  Start a single-node cluster that keeps its data:
    quorated --id 1 --cluster 1=127.0.0.1:7101 --data-dir quorate-data \
             --client-addr 127.0.0.1:7001 --bootstrap
  Bootstrap the first of three nodes on a trusted network, without TLS:
    quorated --id 1 --cluster 1=10.0.0.1:7101,2=10.0.0.2:7101,3=10.0.0.3:7101 \
             --data-dir /var/lib/quorate --client-addr 10.0.0.1:7001 --bootstrap --insecure
  Join a fourth node, after `quorate member add 4=10.0.0.4:7101`:
    quorated --id 4 --join 10.0.0.1:7101,10.0.0.2:7101 --peer-addr 10.0.0.4:7101 \
             --data-dir /var/lib/quorate --client-addr 10.0.0.4:7001
  Serve the etcd API with the certificates that kubeadm made for etcd:
    quorated --config /etc/quorate/quorated.conf --etcd-addr 0.0.0.0:2379 \
             --etcd-tls-authority ca.crt --etcd-tls-certificate server.crt --etcd-tls-key server.key
  Read the settings from a file with lines such as `id = 1` (see --print-config):
    quorated --config /etc/quorate/quorated.conf

Flags override environment variables, which override the configuration file.
Durations: 30ms, 1.5s, 2m. Sizes: 4096, 64MiB. K, M and G are powers of 1024, with or without B
or iB.
Exit codes: 0 after SIGTERM or SIGINT, 2 for invalid usage, 75 for a temporary failure that a
restart may fix (such as a port or data directory in use), and 1 for a permanent failure.)";

constexpr std::uint64_t kKiB = 1 << 10;
constexpr std::uint64_t kMiB = 1 << 20;
constexpr std::uint64_t kGiB = 1 << 30;

// Declares flags that can also be set in the configuration file and the environment.
class Declaration {
 public:
  explicit Declaration(Syntax syntax) : syntax_(syntax) {}

  template <typename T>
  Argument Add(const std::string& flag, T& value, const std::string& help) const {
    return syntax_.Option("--" + flag, value, help).Environment(Variable(flag)).ShowDefault();
  }
  void AddSwitch(const std::string& flag, bool& value, const std::string& help) const {
    syntax_.Flag("--" + flag, value, help).Environment(Variable(flag));
  }
  // An address without a default may be empty, which means that it is not set.
  void AddAddress(const std::string& flag, std::string& value, const std::string& help) const {
    const auto read = [optional = value.empty()](const std::string& text) -> Parsed<std::string> {
      if (text.empty() && optional) return text;
      return ParseHostPort(text).map(&HostPort::ToString);
    };
    Add(flag, value, help).Transform(read, "HOST:PORT");
  }
  void AddAddresses(const std::string& flag, std::string& value, const std::string& help) const {
    const auto read = [](const std::string& text) -> Parsed<std::string> {
      return ParseHostPorts(text).map([&text](const auto&) { return text; });
    };
    Add(flag, value, help).Transform(read, "HOST:PORT,...");
  }
  void AddMembers(const std::string& flag, std::string& value, const std::string& help) const {
    const auto read = [](const std::string& text) { return ParseMembers(text).map(FormatMembers); };
    Add(flag, value, help).Transform(read, "ID=HOST:PORT,...");
  }

 private:
  // TLS variables have their own prefix, because the client reads QUORATE_TLS_* and uses a
  // different certificate.
  static std::string Variable(const std::string& flag) {
    std::string name = flag.starts_with("tls") ? "QUORATED_" : "QUORATE_";
    for (const char c : flag) name += c == '-' ? '_' : static_cast<char>(std::toupper(c));
    return name;
  }

  Syntax syntax_;
};

Parsed<std::string> ReadFeatureHold(const std::string& text) {
  if (text.empty() || text == "off") return std::string("off");
  return ParseInteger<std::uint32_t>(text, raft::feature::kAccessControl, raft::kFeatureVersion)
      .map([](std::uint32_t version) { return std::to_string(version); })
      .map_error([](const std::string& error) {
        return error + ". Pass the FEAT value of `quorate status`, or off";
      });
}

void DeclareIdentity(const Declaration& declare, Flags& flags) {
  declare.AddSwitch("dev", flags.dev,
                    "Run a throwaway single-node cluster whose data is deleted on exit. No other "
                    "flag is required. The default ports are 7001 for clients, 7101 for peers and "
                    "7201 for HTTP, on 127.0.0.1. Excludes --data-dir, --cluster and --join");
  declare.Add("id", flags.id,
              "Set this node's member ID, 1 or higher. Required. Unless --join is used, the ID "
              "must appear in --cluster");
  declare.AddMembers("cluster", flags.cluster,
                     "List the initial members (up to 31) and their peer addresses. Use the same "
                     "list on every node. Required unless --join is used");
  declare.Add("cluster-name", flags.cluster_name,
              "Name the cluster, to distinguish clusters with the same member list. Use the same "
              "name, of 1 to 64 bytes, on every node");
  declare.Add("data-dir", flags.data_dir,
              "Store the Raft log and the database in this data directory. Required");
  declare.AddSwitch(
      "bootstrap", flags.bootstrap,
      "Bootstrap a new cluster: create the data directory if it is missing or empty. Has no effect "
      "on an initialized directory. Never use it on a node that has lost its data directory");
  declare.AddAddresses("join", flags.join,
                       "Join an existing cluster through these peer addresses. The node waits "
                       "until `quorate member add` or `quorate member replace` admits it. Applies "
                       "only while the data directory is missing or empty");
  declare.Add("restore", flags.restore,
              "Restore this backup file into the new cluster, or read the backup from stdin with "
              "'-'. Requires --bootstrap and the same backup on every node");
  declare.Add("recover-alone", flags.recover_alone,
              "Force a new single-member cluster from this data directory, after a majority is "
              "permanently lost. Writes that this node did not receive are lost. Pass '?' for a "
              "dry run, which prints the last log entry and the confirmation code to pass here");
  declare
      .Add("hold-feature-version", flags.hold_feature_version,
           "Keep the cluster's feature version from rising above this one, so that an upgrade can "
           "be rolled back. Pass the FEAT value that `quorate status` shows before the upgrade, "
           "such as 11. To release the hold, restart every node without it")
      .Transform(ReadFeatureHold, "VERSION|off");
}

void DeclareAddresses(const Declaration& declare, Flags& flags) {
  declare.AddAddress("client-addr", flags.client_addr,
                     "Listen for clients on this address. Required");
  declare.AddAddress("advertise-client-addr", flags.advertise_client_addr,
                     "Advertise this address to clients instead of --client-addr. Required if "
                     "--client-addr is a wildcard address such as 0.0.0.0");
  declare.AddAddress("peer-addr", flags.peer_addr,
                     "Listen for peers on this address instead of this node's address in "
                     "--cluster. Required with --join, unless --cluster lists this node");
  declare.AddMembers("peer-route", flags.peer_route,
                     "Connect to these members at the given addresses instead of their registered "
                     "peer addresses, for example through NAT or a proxy");
  declare.AddAddress("http-addr", flags.http_addr,
                     "Listen for HTTP on this address: the console, /metrics, /healthz, /readyz, "
                     "/status and the HTTP API under /v1/");
  declare.AddSwitch("http-api", flags.http_api,
                    "Serve the HTTP API (/v1/) to remote clients, not only to loopback addresses. "
                    "Client certificates and access control apply as on the client port. Without "
                    "them, any client that can reach --http-addr can read and write all keys");
  const auto read_hosts = [](const std::string& text) -> Parsed<std::string> {
    return http_api::ParseHostNames(text).map([&text](const auto&) { return text; });
  };
  declare
      .Add("http-allowed-hosts", flags.http_allowed_hosts,
           "Also serve /v1/, the console and the documents with keys or logs under these host "
           "names, such as kv.example.com,*.kv.example.com. IP addresses, the node's own names and "
           "those in its certificate are always allowed. '*' allows any name")
      .Transform(read_hosts, "NAME,...");
  const auto read_routes = [](const std::string& text) -> Parsed<std::string> {
    return ParseRouteList(text).map([&text](const auto&) { return text; });
  };
  declare
      .Add("http-api-route", flags.http_api_route,
           "Connect to the address TO whenever a node advertises the client address FROM. The "
           "console needs this if the nodes cannot reach each other's advertised addresses, and so "
           "do HTTP and etcd requests to a leader of an older release. For example, in containers: "
           "127.0.0.1:7002=node2:7002")
      .Transform(read_routes, "FROM=TO,...");
}

// Some clients cannot parse a suffix, and others reject leading zeros.
Parsed<std::string> ReadEtcdVersion(const std::string& text) {
  std::istringstream in(text);
  std::uint16_t numbers[3] = {};
  char dot = 0;
  in >> numbers[0] >> dot >> numbers[1] >> dot >> numbers[2];
  if (text.empty() || text == fmt::format("3.{}.{}", numbers[1], numbers[2])) return text;
  return tl::make_unexpected(fmt::format("{} is not a release of etcd 3, such as {}", Quoted(text),
                                         etcd_api::kEtcdVersion));
}

void DeclareEtcdTls(const Declaration& declare, Flags& flags) {
  declare
      .Add("etcd-tls-certificate", flags.etcd_tls_certificate,
           "Require TLS on the etcd port, and present the certificate in this PEM file instead of "
           "--tls-certificate, like etcd's --cert-file. It is reloaded when the file changes")
      .HiddenWhileEmpty();
  declare
      .Add("etcd-tls-key", flags.etcd_tls_key,
           "Read the private key for --etcd-tls-certificate from this PEM file")
      .HiddenWhileEmpty();
  declare
      .Add(
          "etcd-tls-authority", flags.etcd_tls_authority,
          "Require a client certificate from a CA in this PEM file on the etcd port, unless "
          "--tls-clients is 'any'. Its common name is the user, as with etcd's --client-cert-auth. "
          "Requires --etcd-tls-certificate, which alone admits clients without a certificate")
      .HiddenWhileEmpty();
}

void DeclareEtcd(const Declaration& declare, Flags& flags) {
  declare.AddAddress(
      "etcd-addr", flags.etcd_addr,
      "Serve the etcd v3 API (gRPC and JSON) on this address, to any client that can "
      "reach it. Access control applies as on the client port, and so does TLS unless "
      "--etcd-tls-certificate is set. The API needs `quorate history on`, except with --dev. Off "
      "by default");
  const auto read_url = [](const std::string& text) -> Parsed<std::string> {
    return text.empty() ? text : ParseEtcdUrl(text).map(&EtcdUrl::ToString);
  };
  declare
      .Add("advertise-etcd-addr", flags.advertise_etcd_addr,
           "Name this address in etcd's member list. The default is --etcd-addr, with the "
           "advertised client host in place of a wildcard. The default scheme is https if TLS is "
           "mandatory, and otherwise http")
      .Transform(read_url, "[SCHEME://]HOST:PORT");
  const auto read_level = [](const std::string& text) -> Parsed<std::string> {
    return etcd_api::ParseSerializableLevel(text).map([&text](const auto&) { return text; });
  };
  declare
      .Add(
          "etcd-serializable", flags.etcd_serializable,
          "Serve etcd's serializable reads at this level: eventual, bounded:DURATION, strong, or "
          "strong-local, which is local under global prefixes. Other reads are always linearizable")
      .Transform(read_level, "LEVEL");
  declare
      .Add("etcd-token-ttl", flags.etcd_token_ttl,
           "Let the tokens that this node issues on the etcd port expire after this time, even if "
           "they are in use. With 0s they last until the user's password changes")
      .Duration(std::chrono::seconds(0), std::chrono::hours(24 * 365));
  // The default is not a value of the flag, because --print-config would pin it across upgrades.
  declare
      .Add("etcd-version", flags.etcd_version,
           fmt::format("Report this etcd release instead of {}, for programs such as kubeadm that "
                       "require a minimum. The API does not change",
                       etcd_api::kEtcdVersion))
      .Transform(ReadEtcdVersion, "3.MINOR.PATCH")
      .HiddenWhileEmpty();
  declare
      .Add("etcd-max-txn-ops", flags.etcd_max_txn_ops,
           "Limit the comparisons, and the operations of each branch, in an etcd transaction")
      .Between(1, wire::kMaxRangeTransactionParts);
  declare
      .Add("max-etcd-connections", flags.max_etcd_connections,
           "Limit the number of connections to the etcd port")
      .Between(1, 1'000'000);
}

void DeclarePlacement(const Declaration& declare, Flags& flags) {
  const auto read_zone = [](const std::string& text) -> Parsed<std::string> {
    return ValidateZone(text).map([&text] { return text; });
  };
  declare
      .Add("zone", flags.zone,
           "Label this node with its failure domain, such as the region eu-west-1, for `quorate "
           "status` and `quorate doctor`. Up to 63 letters, digits, '-', '_' or '.'")
      .Transform(read_zone, "NAME");
  declare
      .Add("leader-priority", flags.leader_priority,
           "Prefer this node as the leader. A leader transfers leadership to a voter with a higher "
           "priority that has kept up for ten seconds. Reloaded on SIGHUP")
      .Between(0, static_cast<int>(kMaxLeaderPriority));
}

void DeclareTls(const Declaration& declare, Flags& flags) {
  declare.AddSwitch(
      "insecure", flags.insecure,
      "Allow --bootstrap although other machines can connect without a certificate. Any host that "
      "can reach the ports can then read and write all keys, so use it only on a trusted network");
  declare
      .Add("tls-authority", flags.tls_authority,
           "Enable TLS on all ports, and verify member and client certificates against the CA "
           "certificates in this PEM file. Requires --tls-certificate and --tls-key")
      .HiddenWhileEmpty();
  declare
      .Add("tls-certificate", flags.tls_certificate,
           "Present the certificate in this PEM file to peers and clients. It must be issued for "
           "this node's member ID, and is reloaded when the file changes")
      .HiddenWhileEmpty();
  declare
      .Add("tls-key", flags.tls_key,
           "Read the private key for --tls-certificate from this PEM file")
      .HiddenWhileEmpty();
  declare
      .Add("tls", flags.tls,
           "Choose whether TLS is mandatory. 'only' (the default) requires it. 'mixed' also allows "
           "plaintext peers and clients, for migrating a running cluster to TLS")
      .OneOf({"only", "mixed"})
      .HiddenWhileEmpty();
  declare
      .Add("tls-clients", flags.tls_clients,
           "Choose whether clients need a certificate. 'certified' (the default) requires mutual "
           "TLS. 'any' also accepts clients without one, which have full access unless access "
           "control is enabled")
      .OneOf({"certified", "any"})
      .HiddenWhileEmpty();
}

void DeclareDisk(const Declaration& declare, Flags& flags) {
  declare.Add("segment-bytes", flags.segment_bytes, "Set the size of each Raft log segment file")
      .Size(4 * kKiB, kGiB);
  declare
      .Add("log-retain", flags.log_retain,
           "Keep this much of the log after it is flushed to the database, so that a follower can "
           "catch up without a snapshot. 0 keeps only the entries that are still needed")
      .Size(0, 1024 * kGiB);
  declare
      .Add(
          "log-max", flags.log_max,
          "Keep up to this much of the log for a connected follower that lags. Beyond that, the "
          "follower needs a snapshot. Must be at least --log-retain and four times --segment-bytes")
      .Size(0, 1024 * kGiB);
  declare
      .Add("min-free-bytes", flags.min_free_bytes,
           "Reject writes on this node when free disk space falls below this size plus the space "
           "needed for pending database flushes. 0 reserves only the space for flushes")
      .Size(0, 1024 * kGiB);
  declare
      .Add("max-database-bytes", flags.max_database_bytes,
           "Reject writes that add data while this node is the leader and its database exceeds "
           "this size. Deletes are still accepted. 0 means no limit")
      .Size(0, kGiB * 1024 * 1024);
  declare
      .Add("max-idempotency-bytes", flags.max_idempotency_bytes,
           "Reject new idempotency keys while this node is the leader and the stored results of "
           "the last hour take this much disk space, or a quarter of --max-database-bytes if that "
           "is less")
      .Size(1 << 10, kGiB * 1024);
  declare
      .Add("snapshot-rate", flags.snapshot_rate,
           "Limit the rate at which this node fetches a snapshot, in bytes per second")
      .Size(64 * kKiB, 64 * kGiB);
}

void DeclareVerification(const Declaration& declare, Flags& flags) {
  declare
      .Add("verify-interval", flags.verify_interval,
           "Check at this interval, while this node is the leader, that all replicas have "
           "identical data. 0s disables the periodic check")
      .Duration(std::chrono::seconds(0), std::chrono::hours(24 * 365));
  declare
      .Add("verify-rate", flags.verify_rate,
           "Limit the rate at which this node hashes its data for replica verification, in bytes "
           "per second")
      .Size(64 * kKiB, 64 * kGiB);
}

// Declares a size that follows from the memory budget unless it is set.
void AddMemorySize(const Declaration& declare, const std::string& flag, std::string& value,
                   std::uint64_t min, std::uint64_t max, const std::string& help) {
  const auto read = [min, max](const std::string& text) -> Parsed<std::string> {
    if (text == kAutomatic) return text;
    return ParseSize(text, min, max).map(FormatSize);
  };
  declare.Add(flag, value, help)
      .Transform(read, "SIZE:" + FormatSize(min) + ".." + FormatSize(max) + "|auto");
}

void DeclareMemory(const Declaration& declare, Flags& flags) {
  AddMemorySize(
      declare, "memory", flags.memory, memory::kMinBudgetBytes, 4096 * kGiB,
      "Keep this node within this much memory, including its caches and the requests and "
      "replies of all ports. 'auto' is three quarters of the machine's or container's memory");
  AddMemorySize(
      declare, "memtable-bytes", flags.memtable_bytes, 64 * kKiB, 16 * kGiB,
      "Buffer up to this many bytes of applied writes in memory before flushing them to the "
      "database files. 'auto' follows --memory, up to 64MiB");
  AddMemorySize(
      declare, "watch-bytes", flags.watch_bytes, 0, 64 * kGiB,
      "Keep this many bytes of recent changes in memory for watches. A watch that needs older "
      "changes fails with COMPACTED, unless its keys have history. 'auto' follows --memory, up to "
      "64MiB");
  AddMemorySize(
      declare, "cache-bytes", flags.cache_bytes, 0, 512 * kGiB,
      "Cache recently read or written records in up to this much memory, allocated on demand. "
      "'auto' follows --memory");
  declare
      .Add("max-connections", flags.max_connections,
           "Limit the number of client connections. Further connections are rejected with "
           "TOO_MANY. Reloaded on SIGHUP")
      .Between(1, 1'000'000);
  declare
      .Add("max-in-flight-bytes", flags.max_in_flight_bytes,
           "Limit the total size of the requests in flight on one client connection. Further "
           "requests are rejected with OVERLOADED")
      .Size(4 * kMiB, kGiB);
  declare
      .Add(
          "max-http-streams", flags.max_http_streams,
          "Limit the number of event streams (/v1/watch). Further streams are rejected with status "
          "503. Other HTTP requests have a separate limit")
      .Between(1, 1'000'000);
  AddMemorySize(
      declare, "max-client-bytes", flags.max_client_bytes, 16 * kMiB, 1024 * kGiB,
      "Limit the memory for the requests, watches and unsent responses of the client port. The "
      "largest holders are rejected first, with OVERLOADED. 'auto' is the part of --memory that "
      "all ports share");
}

Parsed<std::string> ReadSlowRequest(const std::string& text) {
  if (text == kAutomatic) return text;
  return ParseDuration(text, std::chrono::seconds(0), std::chrono::hours(1)).map(FormatDuration);
}

void DeclareTraces(const Declaration& declare, Flags& flags) {
  const auto read_url = [](const std::string& text) -> Parsed<std::string> {
    if (text.empty()) return text;
    return ParseCollectorUrl(text).map([&text](const auto&) { return text; });
  };
  declare
      .Add("otlp-endpoint", flags.otlp_endpoint,
           "Export traces to this OpenTelemetry collector with OTLP over HTTP. The default path is "
           "/v1/traces. Traces are not exported unless this is set")
      .Transform(read_url, "http://HOST[:PORT]");
  declare
      .Add("trace-sample", flags.trace_sample,
           "Trace this fraction of requests, from 0 to 1, unless the caller's traceparent decides. "
           "Slow requests are always traced, even at 0. Reloaded on SIGHUP")
      .Between(0.0, 1.0);
}

void Declare(Syntax syntax, Flags& flags) {
  using std::chrono::milliseconds;
  using std::chrono::seconds;
  const Declaration declare(syntax);
  DeclareIdentity(declare, flags);
  DeclareAddresses(declare, flags);
  DeclareEtcd(declare, flags);
  DeclareEtcdTls(declare, flags);
  DeclarePlacement(declare, flags);
  DeclareTls(declare, flags);
  declare
      .Add("log-level", flags.log_level,
           "Log messages of this severity and above. Reloaded on SIGHUP")
      .OneOf({"debug", "info", "warn", "error"});
  declare
      .Add("log-format", flags.log_format,
           "Write the log as text or as one JSON object per line. Reloaded on SIGHUP")
      .OneOf({"text", "json"});
  declare
      .Add("log-file", flags.log_file,
           "Write log messages to this file instead of stderr. SIGHUP reopens the file, for log "
           "rotation")
      .HiddenWhileEmpty();
  declare.Add("heartbeat", flags.heartbeat, "Set the interval between the leader's heartbeats")
      .Duration(milliseconds(5), seconds(10));
  declare
      .Add("election-timeout", flags.election_timeout,
           "Start an election after hearing from no leader for a random time between this duration "
           "and twice this duration. Must be at least four times --heartbeat")
      .Duration(milliseconds(50), seconds(120));
  declare
      .Add("hand-over-when-slow", flags.hand_over_when_slow,
           "Transfer leadership automatically when the leader's disk or network is much slower "
           "than another voter's. Reloaded on SIGHUP")
      .OneOf({"on", "off"});
  declare
      .Add("lease-reads", flags.lease_reads,
           "Serve strong reads under a leader lease, without a quorum round trip. Linearizability "
           "then depends on the clock rates of all members")
      .OneOf({"on", "off"});
  DeclareDisk(declare, flags);
  DeclareMemory(declare, flags);
  DeclareVerification(declare, flags);
  declare
      .Add("slow-request", flags.slow_request,
           "Log requests that take at least this long. 'auto' uses ten times the median latency, "
           "with a minimum of 20ms. 0s treats every request as slow. Reloaded on SIGHUP")
      .Transform(ReadSlowRequest, "DURATION|auto");
  DeclareTraces(declare, flags);
  syntax.Footer(kExamples);
}

struct Reader {
  Reader() { Declare(program.syntax(), flags); }

  // Returns nullopt after printing --help or --version.
  Parsed<std::optional<ServerOptions>> Read(int argc, const char* const* argv) {
    const Parsed<Program::NextStep> next = program.Parse(argc, argv);
    warnings = program.warnings();
    for (std::string& hint : EtcdVariableHints(environ)) warnings.push_back(std::move(hint));
    if (!next) return tl::make_unexpected(next.error());
    if (*next == Program::NextStep::kExit) return std::nullopt;
    const auto source = [this](const std::string& flag) { return program.Source(flag); };
    const Parsed<Flags> complete = flags.dev ? WithDevDefaults(flags, source) : flags;
    if (!complete) return tl::make_unexpected(complete.error());
    auto options = BuildOptions(*complete, source);
    if (!options) return tl::make_unexpected(options.error());
    for (const std::string& flag : UnusedEtcdFlags(*complete)) {
      warnings.push_back(source(flag) + " has no effect without --etcd-addr");
    }
    // Only the flag is suspicious, because --print-config writes an empty value into every file.
    if (complete->bootstrap && flags.restore.empty() && program.OnCommandLine("restore")) {
      warnings.emplace_back(
          "warning: --restore is empty, so no backup is restored and a new cluster starts without "
          "data");
    }
    options->settings = program.Values();
    return std::move(*options);
  }

  Program program{
      {.name = "quorated",
       .description = "Run one node of a Quorate cluster, a Raft-replicated key-value store",
       .version = kProgramVersion,
       .config_variable = "QUORATED_CONFIG",
       .advise = [](std::string_view /*command*/, std::string_view word) {
         return EtcdFlagHint(word);
       }}};
  Flags flags;
  std::vector<std::string> warnings;
};

// Prints the warnings, and `error` unless it is empty. Uses JSON if the log format is JSON.
void PrintUsageProblems(const Reader& reader, const std::string& error) {
  if (reader.program.Values()["log-format"] == "json") {
    Logger log(LogFormat::kJson, spdlog::level::info, reader.flags.id);
    for (const std::string& warning : reader.warnings) {
      log.Warn("possible configuration mistake", {{"reason", warning}});
    }
    if (error.empty()) return;
    return log.Error("invalid usage", {{"reason", error}, {"help", "quorated --help"}});
  }
  for (const std::string& warning : reader.warnings) {
    std::cerr << "quorated: " << warning << '\n';
  }
  if (!error.empty()) std::cerr << "quorated: " << error << "\nTry quorated --help.\n";
}

}  // namespace

CommandLine ParseCommandLine(int argc, const char* const* argv) {
  Reader reader;
  auto options = reader.Read(argc, argv);
  PrintUsageProblems(reader, options ? "" : options.error());
  if (!options) return {std::nullopt, kExitUsage};
  if (!reader.program.print_config()) return {std::move(*options), 0};
  std::cout << reader.program.FormatConfiguration(/*explained=*/false) << std::flush;
  return {std::nullopt, std::cout ? 0 : 1};
}

storage::Result<ServerOptions> ReadOptions(int argc, const char* const* argv) {
  auto options = Reader().Read(argc, argv);
  if (!options) return storage::Fail(storage::ErrorCode::kInvalid, options.error());
  return **std::move(options);  // not nullopt: no server runs after --help or --version
}

}  // namespace quorate::server
