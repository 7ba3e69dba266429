// The raw values of the flags, and their conversion to ServerOptions.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "client/common/etcd_limits.h"
#include "client/common/quantity.h"
#include "src/server/config/options.h"

namespace quorate::server {

inline constexpr std::string_view kAutomatic = "auto";  // a value of --slow-request and of sizes

// The value of each flag, initialised to its default. The command line parser has already checked
// the syntax of durations, sizes and addresses.
struct Flags {
  bool dev = false;
  raft::NodeId id = 0;
  std::string cluster;
  std::string cluster_name = "quorate";
  std::string data_dir;
  std::string peer_addr;
  std::string peer_route;
  std::string client_addr;
  std::string advertise_client_addr;
  std::string http_addr = "127.0.0.1:7201";
  bool http_api = false;
  std::string http_allowed_hosts;
  std::string http_api_route;
  std::string etcd_addr;
  std::string advertise_etcd_addr;
  std::string etcd_serializable = "eventual";
  std::string etcd_token_ttl = "24h";
  std::size_t etcd_max_txn_ops = kDefaultEtcdTxnOperations;
  std::string etcd_version;
  std::string etcd_tls_authority;
  std::string etcd_tls_certificate;
  std::string etcd_tls_key;
  bool insecure = false;
  std::string tls;
  std::string tls_authority;
  std::string tls_certificate;
  std::string tls_key;
  std::string tls_clients;
  bool bootstrap = false;
  std::string join;
  std::string log_level = "info";
  std::string log_format = "text";
  std::string log_file;
  std::string heartbeat = "30ms";
  std::string election_timeout = "500ms";
  std::string hand_over_when_slow = "on";
  std::string zone;
  std::uint32_t leader_priority = 0;
  std::string hold_feature_version = "off";
  std::string lease_reads = "off";
  std::string restore;
  std::string recover_alone;
  std::string segment_bytes = "64MiB";
  std::string log_retain = "256MiB";
  std::string log_max = "1GiB";
  std::string min_free_bytes = "128MiB";
  std::string max_database_bytes = "0";
  std::string max_idempotency_bytes = "1GiB";
  std::string snapshot_rate = "32MiB";
  std::string memory = "auto";
  std::string memtable_bytes = "auto";
  std::string watch_bytes = "auto";
  std::string cache_bytes = "auto";
  std::string verify_interval = "1h";
  std::string verify_rate = "64MiB";
  std::string slow_request = "auto";
  std::string otlp_endpoint;
  double trace_sample = 0.01;
  std::size_t max_connections = 10'000;
  std::size_t max_http_streams = 10'000;
  std::size_t max_etcd_connections = 10'000;
  std::string max_in_flight_bytes = "16MiB";
  std::string max_client_bytes = "auto";
};

// Converts the flags and validates the rules that span several of them. `source` maps a flag name
// to the place where its value was set. The error message starts with that place.
Parsed<ServerOptions> BuildOptions(const Flags& flags,
                                   const std::function<std::string(const std::string&)>& source);

// The flags that are set but have no effect without --etcd-addr. BuildOptions() must have accepted
// `flags`.
std::vector<std::string> UnusedEtcdFlags(const Flags& flags);

}  // namespace quorate::server
