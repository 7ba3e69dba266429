#include "src/server/config/declaration.h"

#include <charconv>
#include <format>

#include "client/common/route.h"
#include "client/proto/limits.h"
#include "src/etcd_api/rpc/version.h"
#include "src/gateway/access/host_names.h"
#include "src/server/config/gateway_threads.h"
#include "src/server/peer/placement.h"

namespace quorate::server {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kKiB = 1 << 10;
constexpr std::uint64_t kMiB = 1 << 20;
constexpr std::uint64_t kGiB = 1 << 30;
constexpr const char* kAutomatic = "auto";

// Returns a transform that checks a text with `parse` and leaves it as it was typed.
template <typename Parser>
auto CheckedBy(Parser parse) {
  return [parse](const std::string& text) -> Parsed<std::string> {
    return parse(text).transform([&text](const auto&) { return text; });
  };
}

Parsed<std::size_t> ParseGatewayThreads(std::string_view text) {
  std::size_t threads = 0;
  const char* const end = text.data() + text.size();
  if (std::from_chars(text.data(), end, threads).ptr == end && threads >= 1 &&
      threads <= kMaxGatewayThreads)
    return threads;
  return std::unexpected("'" + std::string(text) + "' is neither 'auto' nor a number from 1 to " +
                         std::to_string(kMaxGatewayThreads));
}

Parsed<std::string> ReadFeatureHold(const std::string& text) {
  if (text.empty() || text == "off") return std::string("off");
  const auto version = ParseInteger<std::uint32_t>(text, 1, raft::kFeatureVersion);
  if (!version) {
    return std::unexpected(std::format(
        "{} is not a feature version of this release, whose newest is {}. Pass the FEAT value of "
        "`quorate status`, or off",
        Quoted(text), raft::kFeatureVersion));
  }
  if (*version >= raft::kMinFeatureVersion) return std::to_string(*version);
  return std::unexpected(std::format(
      "this release cannot hold feature version {}, because it needs at least {}. Remove the hold "
      "from all nodes, which ends the option of a rollback (docs/operations/upgrades.md)",
      *version, raft::kMinFeatureVersion));
}

void DeclareIdentity(Declaration& declare, Flags& flags) {
  ServerOptions& options = flags.options;
  declare.AddSwitch("dev", options.dev,
                    "Run a throwaway single-node cluster whose data is deleted on exit. No other "
                    "flag is required. The default ports are 7001 for clients, 7101 for peers and "
                    "7201 for HTTP, on 127.0.0.1. Excludes --data-dir, --cluster and --join");
  declare.Add("id", options.id,
              "Set this node's member ID, 1 or higher. Required. Unless --join is used, the ID "
              "must appear in --cluster");
  declare.AddMembers("cluster", options.cluster,
                     "List the initial members (up to 31) and their peer addresses. Use the same "
                     "list on every node. Required unless --join is used");
  declare.Add("cluster-name", options.cluster_name,
              "Name the cluster, to distinguish clusters with the same member list. Use the same "
              "name, of 1 to 64 bytes, on every node");
  declare.Add("data-dir", options.data_dir,
              "Store the Raft log and the database in this data directory. Required");
  declare.AddSwitch(
      "bootstrap", options.bootstrap,
      "Bootstrap a new cluster: create the data directory if it is missing or empty. Has no effect "
      "on an initialized directory. Never use it on a node that has lost its data directory");
  declare
      .Add("join", flags.join,
           "Join an existing cluster through these peer addresses. The node waits "
           "until `quorate member add` or `quorate member replace` admits it. Applies "
           "only while the data directory is missing or empty")
      .Transform(CheckedBy(ParseHostPorts), "HOST:PORT,...");
  declare
      .Add("restore", options.restore,
           "Restore this backup file into the new cluster, or read the backup from stdin with "
           "'-'. Requires --bootstrap and the same backup on every node")
      .HiddenWhileEmpty();
  declare.Add("recover-alone", options.recover_alone,
              "Force a new single-member cluster from this data directory, after a majority is "
              "permanently lost. Writes that this node did not receive are lost. Pass '?' for a "
              "dry run, which prints the last log entry and the confirmation code to pass here");
  declare
      .AddSwitch(
          "short-revisions", options.short_revisions,
          "Keep revisions at 14 digits after --restore or --recover-alone, which is the default. "
          "With =false on any member, they get 15 digits, which some etcd clients round, such as "
          "APISIX. That is necessary if the backup is older than a restore with long revisions, or "
          "if the cluster averaged over 65,536 writes a second")
      .HiddenWhileEmpty();
  declare
      .AddParsed(
          "hold-feature-version", options.replica.raft.feature_hold, "off",
          ParseNumber<std::uint32_t>,
          "Keep the cluster's feature version from rising above this one, so that an upgrade can "
          "be rolled back. Pass the FEAT value that `quorate status` shows before the upgrade, "
          "such as 23. To release the hold, restart every node without it")
      .Transform(ReadFeatureHold, "VERSION|off");
}

Parsed<std::string> NormalizeUrl(const std::string& text) {
  return text.empty() ? text : ParsePortUrl(text).transform(&PortUrl::ToString);
}

void DeclareAddresses(Declaration& declare, Flags& flags) {
  ServerOptions& options = flags.options;
  declare.AddAddress("client-addr", options.client_address,
                     "Listen for clients on this address. Required");
  declare.AddAddress("advertise-client-addr", options.advertised_client_address,
                     "Advertise this address to clients instead of --client-addr. Required if "
                     "--client-addr is a wildcard address such as 0.0.0.0");
  declare.AddAddress("peer-addr", options.peer_address,
                     "Listen for peers on this address instead of this node's address in "
                     "--cluster. Required with --join, unless --cluster lists this node");
  declare.AddMembers("peer-route", options.peer_routes,
                     "Connect to these members at the given addresses instead of their registered "
                     "peer addresses, for example through NAT or a proxy");
  declare.AddAddress("http-addr", options.http_address,
                     "Listen for HTTP on this address: the console, /metrics, /healthz, /readyz, "
                     "/status and the HTTP API under /v1/");
  declare
      .Add("advertise-http-addr", flags.advertise_http_addr,
           "Name this address in /v1/members. The default is --http-addr, with the advertised "
           "client host in place of a wildcard. The default scheme is https if TLS is "
           "mandatory, and otherwise http")
      .Transform(NormalizeUrl, "[SCHEME://]HOST:PORT");
  declare.AddSwitch("http-api", options.http_api,
                    "Serve the HTTP API (/v1/) and the console to other machines too. "
                    "Client certificates and access control apply as on the client port");
  declare
      .AddParsed(
          "http-allowed-hosts", options.http_allowed_hosts, "", gateway::ParseHostNames,
          "Also serve /v1/, the console and the documents with keys or logs under these host "
          "names, such as kv.example.com,*.kv.example.com. IP addresses, the node's own names and "
          "those in its certificate are always allowed. '*' allows any name")
      .Transform(CheckedBy(gateway::ParseHostNames), "NAME,...");
  declare
      .AddParsed(
          "http-api-route", options.http_api_routes, "", ParseRouteList,
          "Connect to the address TO whenever a node advertises the client address FROM. The "
          "console needs this if the nodes cannot reach each other's advertised addresses. For "
          "example, in containers: 127.0.0.1:7002=node2:7002")
      .Transform(CheckedBy(ParseRouteList), "FROM=TO,...");
}

// Some clients cannot parse a suffix, and others reject leading zeros.
Parsed<std::string> ReadEtcdVersion(const std::string& text) {
  std::istringstream in(text);
  std::uint16_t numbers[3] = {};
  char dot = 0;
  in >> numbers[0] >> dot >> numbers[1] >> dot >> numbers[2];
  if (text.empty() || text == std::format("3.{}.{}", numbers[1], numbers[2])) return text;
  return std::unexpected(std::format("{} is not a release of etcd 3, such as {}", Quoted(text),
                                     etcd_api::kEtcdVersion));
}

void DeclareEtcdTls(Declaration& declare, ServerOptions& options) {
  declare
      .Add("etcd-tls-certificate", options.etcd.tls.files.certificate,
           "Require TLS on the etcd port, and present the certificate in this PEM file instead of "
           "--tls-certificate, like etcd's --cert-file. It is reloaded when the file changes")
      .HiddenWhileEmpty();
  declare
      .Add("etcd-tls-key", options.etcd.tls.files.key,
           "Read the private key for --etcd-tls-certificate from this PEM file")
      .HiddenWhileEmpty();
  declare
      .Add(
          "etcd-tls-authority", options.etcd.tls.files.ca,
          "Require a client certificate from a CA in this PEM file on the etcd port, unless "
          "--tls-clients is 'any'. Its common name is the user, as with etcd's --client-cert-auth. "
          "Requires --etcd-tls-certificate, which alone admits clients without a certificate")
      .HiddenWhileEmpty();
}

void DeclareEtcd(Declaration& declare, Flags& flags) {
  ServerOptions& options = flags.options;
  declare.AddAddress(
      "etcd-addr", options.etcd.address,
      "Serve the etcd v3 API (gRPC and JSON) on this address, to any client that can "
      "reach it. Access control applies as on the client port, and so does TLS unless "
      "--etcd-tls-certificate is set. The API needs `quorate history on`, except with --dev. Off "
      "by default");
  declare
      .Add("advertise-etcd-addr", flags.advertise_etcd_addr,
           "Name this address in etcd's member list. The default is --etcd-addr, with the "
           "advertised client host in place of a wildcard. The default scheme is https if TLS is "
           "mandatory, and otherwise http")
      .Transform(NormalizeUrl, "[SCHEME://]HOST:PORT");
  declare
      .AddParsed(
          "etcd-serializable", options.etcd.serializable, ToString(options.etcd.serializable),
          etcd_api::ParseSerializableLevel,
          "Serve etcd's serializable reads at this level: eventual, bounded:DURATION, strong, or "
          "strong-local, which is local under global prefixes. Other reads are always linearizable")
      .Transform(CheckedBy(etcd_api::ParseSerializableLevel), "LEVEL");
  declare.AddDuration(
      "etcd-token-ttl", options.etcd.token_ttl, 0s, 365 * 24h,
      "Let the tokens that this node issues on the etcd port expire after this time, even if "
      "they are in use. With 0s they last until the user's password changes");
  // The default is not a value of the flag, because --print-config would pin it across upgrades.
  declare
      .Add("etcd-version", options.etcd.version,
           std::format("Report this etcd release instead of {}, for programs such as kubeadm that "
                       "require a minimum. The API does not change",
                       etcd_api::kEtcdVersion))
      .Transform(ReadEtcdVersion, "3.MINOR.PATCH")
      .HiddenWhileEmpty();
  declare
      .Add("etcd-max-txn-ops", options.etcd.max_txn_operations,
           "Limit the comparisons, and the operations of each branch, in an etcd transaction")
      .Between(1, wire::kMaxRangeTransactionParts);
  declare
      .Add("max-etcd-connections", options.etcd.max_connections,
           "Limit the number of connections to the etcd port")
      .Between(1, 1'000'000);
}

void DeclarePlacement(Declaration& declare, ServerOptions& options) {
  const auto read_zone = [](const std::string& text) -> Parsed<std::string> {
    return ValidateZone(text).transform([&text] { return text; });
  };
  declare
      .Add("zone", options.zone,
           "Label this node with its failure domain, such as the region eu-west-1, for `quorate "
           "status` and `quorate doctor`. Up to 63 letters, digits, '-', '_' or '.'")
      .Transform(read_zone, "NAME");
  declare
      .Add("leader-priority", options.leader_priority,
           "Prefer this node as the leader. A leader transfers leadership to a voter with a higher "
           "priority that has kept up for ten seconds. Reloaded on SIGHUP")
      .Between(0, static_cast<int>(kMaxLeaderPriority));
}

void DeclareTls(Declaration& declare, Flags& flags) {
  ServerOptions& options = flags.options;
  declare.AddSwitch(
      "insecure", options.insecure,
      "Start although other machines can use a port without authenticating. Any host that can "
      "reach it can then read and write all keys, so use this only on a trusted network");
  declare
      .Add("tls-authority", options.tls.files.ca,
           "Enable TLS on all ports, and verify member and client certificates against the CA "
           "certificates in this PEM file. Requires --tls-certificate and --tls-key")
      .HiddenWhileEmpty();
  declare
      .Add("tls-certificate", options.tls.files.certificate,
           "Present the certificate in this PEM file to peers and clients. It must be issued for "
           "this node's member ID, and is reloaded when the file changes")
      .HiddenWhileEmpty();
  declare
      .Add("tls-key", options.tls.files.key,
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
           "TLS. 'any' also accepts clients without one. A port that other machines can reach "
           "serves those only while access control is on")
      .OneOf({"certified", "any"})
      .HiddenWhileEmpty();
}

void DeclareDisk(Declaration& declare, ServerOptions& options) {
  declare.AddSize("segment-bytes", options.log.segment_bytes, 4 * kKiB, kGiB,
                  "Set the size of each Raft log segment file");
  declare.AddSize(
      "log-retain", options.replica.log_retain_bytes, 0, 1024 * kGiB,
      "Keep this much of the log after it is flushed to the database, so that a follower can "
      "catch up without a snapshot. 0 keeps only the entries that are still needed");
  declare.AddSize(
      "log-max", options.replica.log_max_bytes, 0, 1024 * kGiB,
      "Keep up to this much of the log for a connected follower that lags. Beyond that, the "
      "follower needs a snapshot. Must be at least --log-retain and four times --segment-bytes");
  declare.AddSize(
      "min-free-bytes", options.replica.min_free_bytes, 0, 1024 * kGiB,
      "Reject writes on this node when free disk space falls below this size plus the space "
      "needed for pending database flushes. 0 reserves only the space for flushes");
  declare.AddSize(
      "max-database-bytes", options.replica.max_database_bytes, 0, kGiB * 1024 * 1024,
      "Reject writes that add data while this node is the leader and its database exceeds "
      "this size. Deletes are still accepted. 0 means no limit");
  declare.AddSize(
      "max-idempotency-bytes", options.service.max_idempotency_bytes, 1 << 10, kGiB * 1024,
      "Reject new idempotency keys while this node is the leader and the stored results of "
      "the last hour take this much disk space, or a quarter of --max-database-bytes if that "
      "is less");
  declare.AddSize("snapshot-rate", options.replica.snapshots.rate, 64 * kKiB, 64 * kGiB,
                  "Limit the rate at which this node fetches a snapshot, in bytes per second");
}

void DeclareVerification(Declaration& declare, ServerOptions& options) {
  declare.AddDuration(
      "verify-interval", options.verify_interval, 0s, 365 * 24h,
      "Check at this interval, while this node is the leader, that all replicas have "
      "identical data. 0s disables the periodic check");
  declare.AddSize(
      "verify-rate", options.database.verify_rate, 64 * kKiB, 64 * kGiB,
      "Limit the rate at which this node hashes its data for replica verification, in bytes "
      "per second");
}

// Declares a size that follows from the memory budget unless it is set.
void AddMemorySize(Declaration& declare, const std::string& flag,
                   std::optional<std::uint64_t>& size, std::uint64_t min, std::uint64_t max,
                   const std::string& help) {
  const auto read = [min, max](const std::string& text) -> Parsed<std::string> {
    if (text == kAutomatic) return text;
    return ParseSize(text, min, max).transform(FormatSize);
  };
  declare.AddParsed(flag, size, kAutomatic, AnySize, help)
      .Transform(read, "SIZE:" + FormatSize(min) + ".." + FormatSize(max) + "|auto");
}

void DeclareMemory(Declaration& declare, Flags& flags) {
  ServerOptions& options = flags.options;
  AddMemorySize(
      declare, "memory", flags.memory.budget, memory::kMinBudgetBytes, 4096 * kGiB,
      "Keep this node within this much memory, including its caches and the requests and "
      "replies of all ports. 'auto' is three quarters of the machine's or container's memory");
  AddMemorySize(
      declare, "memtable-bytes", flags.memory.memtable, 64 * kKiB, 16 * kGiB,
      "Buffer up to this many bytes of applied writes in memory before flushing them to the "
      "database files. 'auto' follows --memory, up to 64MiB");
  AddMemorySize(
      declare, "watch-bytes", flags.memory.recent_changes, 0, 64 * kGiB,
      "Keep this many bytes of recent changes in memory for watches. A watch that needs older "
      "changes fails with COMPACTED, unless its keys have history. 'auto' follows --memory, up to "
      "64MiB");
  AddMemorySize(
      declare, "cache-bytes", flags.memory.record_cache, 0, 512 * kGiB,
      "Cache recently read or written records in up to this much memory, allocated on demand. "
      "'auto' follows --memory");
  declare
      .Add("max-connections", options.service.max_connections,
           "Limit the number of client connections. Further connections are rejected with "
           "TOO_MANY. Reloaded on SIGHUP")
      .Between(1, 1'000'000);
  declare.AddSize(
      "max-in-flight-bytes", options.service.max_in_flight_bytes, 4 * kMiB, kGiB,
      "Limit the total size of the requests in flight on one client connection. Further "
      "requests are rejected with OVERLOADED");
  declare
      .Add(
          "max-http-streams", options.max_http_streams,
          "Limit the number of event streams (/v1/watch). Further streams are rejected with status "
          "503. Other HTTP requests have a separate limit")
      .Between(1, 1'000'000);
  declare
      .AddParsed("gateway-threads", options.gateway_threads, kAutomatic, ParseGatewayThreads,
                 "Serve each of the HTTP and etcd ports with this many threads, up to 16. 'auto' "
                 "is half of the usable cores, from 1 to 4. A small --memory or --max-connections "
                 "lowers the number")
      .Transform(
          [](const std::string& text) {
            return text == kAutomatic ? text : CheckedBy(ParseGatewayThreads)(text);
          },
          "N|auto");
  AddMemorySize(
      declare, "max-client-bytes", flags.memory.native_clients, 16 * kMiB, 1024 * kGiB,
      "Limit the memory for the requests, watches and unsent responses of the client port. The "
      "largest holders are rejected first, with OVERLOADED. 'auto' is the part of --memory that "
      "all ports share");
}

Parsed<std::string> ReadSlowRequest(const std::string& text) {
  if (text == kAutomatic) return text;
  return ParseDuration(text, 0s, 1h).transform(FormatDuration);
}

void DeclareTraces(Declaration& declare, ServerOptions& options) {
  const auto read_url = [](const std::string& text) -> Parsed<std::string> {
    return text.empty() ? text : CheckedBy(ParseCollectorUrl)(text);
  };
  declare
      .AddParsed(
          "otlp-endpoint", options.traces.collector, "", ParseCollectorUrl,
          "Export traces to this OpenTelemetry collector with OTLP over HTTP. The default path is "
          "/v1/traces. Traces are not exported unless this is set")
      .Transform(read_url, "http://HOST[:PORT]");
  declare
      .Add("trace-sample", options.traces.sample,
           "Trace this fraction of requests, from 0 to 1, unless the caller's traceparent decides. "
           "Slow requests are always traced, even at 0. Reloaded on SIGHUP")
      .Between(0.0, 1.0);
}

}  // namespace

void DeclareFlags(Declaration& declare, Flags& flags) {
  ServerOptions& options = flags.options;
  DeclareIdentity(declare, flags);
  DeclareAddresses(declare, flags);
  DeclareEtcd(declare, flags);
  DeclareEtcdTls(declare, options);
  DeclarePlacement(declare, options);
  DeclareTls(declare, flags);
  declare.AddChoice("log-level", options.log_level,
                    {{"debug", spdlog::level::debug},
                     {"info", spdlog::level::info},
                     {"warn", spdlog::level::warn},
                     {"error", spdlog::level::err}},
                    "Log messages of this severity and above. Reloaded on SIGHUP");
  declare.AddChoice("log-format", options.log_format,
                    {{"text", LogFormat::kText}, {"json", LogFormat::kJson}},
                    "Write the log as text or as one JSON object per line. Reloaded on SIGHUP");
  declare
      .Add("log-file", options.log_file,
           "Write log messages to this file instead of stderr. SIGHUP reopens the file, for log "
           "rotation")
      .HiddenWhileEmpty();
  declare.AddDuration("heartbeat", options.replica.raft.heartbeat, 5ms, 10s,
                      "Set the interval between the leader's heartbeats");
  declare.AddDuration(
      "election-timeout", options.replica.raft.election, 50ms, 120s,
      "Start an election after hearing from no leader for a random time between this duration "
      "and twice this duration. Must be at least four times --heartbeat");
  declare.AddChoice(
      "hand-over-when-slow", options.transfer_leader_when_slow, {{"on", true}, {"off", false}},
      "Transfer leadership automatically when the leader's disk or network is much slower "
      "than another voter's. Reloaded on SIGHUP");
  declare.AddChoice(
      "lease-reads", options.replica.raft.lease_reads, {{"on", true}, {"off", false}},
      "Serve strong reads under a leader lease, without a quorum round trip. Linearizability "
      "then depends on the clock rates of all members");
  DeclareDisk(declare, options);
  DeclareMemory(declare, flags);
  DeclareVerification(declare, options);
  declare
      .AddParsed(
          "slow-request", options.service.slow_request, kAutomatic, AnyDuration,
          "Log requests that take at least this long. 'auto' uses ten times the median latency, "
          "with a minimum of 20ms. 0s treats every request as slow. Reloaded on SIGHUP")
      .Transform(ReadSlowRequest, "DURATION|auto");
  DeclareTraces(declare, options);
}

}  // namespace quorate::server
