// This folder turns flags, environment variables and the configuration file into ServerOptions.
// Reading order:
//
//   options.h        this file: the configuration, whose initial values are the flags' defaults
//   command_line.h   binds each flag to its option, and reads their three sources
//   flags.h          the checks across flags, and the options that follow from others
//   exposure.h       the rule that keeps the ports closed to other machines
//   declaration.h    the flags, with their limits and help texts
//   dev_mode.h       the defaults of --dev
//   etcd_hints.h     names the equivalents of etcd's flags and variables
//   memory_flags.h   divides --memory, whose default follows from memory_limit.h
//   gateway_threads.h   the number of threads for the HTTP and etcd ports
#pragma once

#include <spdlog/common.h>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/common/address.h"
#include "client/common/etcd_limits.h"
#include "raft/types.h"
#include "src/etcd_api/serializable_level.h"
#include "src/memory/plan.h"
#include "src/node/replica.h"
#include "src/server/net/transport_security.h"
#include "src/server/peer/port_url.h"
#include "src/server/service/service.h"
#include "src/server/tracing/trace_options.h"
#include "src/server/util/logger.h"
#include "storage/log/log.h"
#include "storage/state/db/database.h"
#include "storage/state/env/table_descriptors.h"

namespace quorate::server {

struct EtcdOptions {
  HostPort address{};  // listen address
  PortUrl advertised{};
  quorate::Level serializable = quorate::kEventual;  // the level of `serializable` reads
  std::size_t max_connections = 10'000;
  raft::Duration token_ttl = std::chrono::hours(24);  // 0: unlimited
  std::size_t max_txn_operations = kDefaultEtcdTxnOperations;
  std::string version;  // empty for etcd_api::kEtcdVersion
  TlsOptions tls{};     // if enabled, replaces the node's on this port

  bool enabled() const { return address.port != 0; }
  // Empty if the port is off.
  std::string url() const { return enabled() ? advertised.ToString() : ""; }
};

struct ServerOptions {
  raft::NodeId id = raft::kNoNode;
  std::string cluster_name = "quorate";
  // The initial members and their peer addresses. May be empty on a node that joins later.
  std::map<raft::NodeId, HostPort> cluster;
  // Addresses at which this node dials members instead of those in `cluster`, for NAT or proxies.
  // They are not part of the cluster's identity.
  std::map<raft::NodeId, HostPort> peer_routes;
  std::string data_dir;
  bool dev = false;  // main() replaces the empty data_dir with a temporary directory
  bool bootstrap = false;
  std::vector<HostPort> join;  // peer addresses of the cluster that a new node joins
  std::string restore;         // backup to restore on first boot, or empty
  std::string recover_alone;   // directory name that confirms forcing a new cluster, or empty
  // Whether a restored or recovered cluster keeps indexes of 14 digits.
  bool short_revisions = true;

  HostPort peer_address;               // listen address
  HostPort client_address;             // listen address
  HostPort advertised_client_address;  // announced to clients and peers
  HostPort http_address{"127.0.0.1", 7201};
  std::optional<PortUrl> advertised_http;    // absent if /v1/ serves only this machine
  bool http_api = false;                     // serves /v1/ to other machines too
  std::set<std::string> http_allowed_hosts;  // in lower case
  // Maps advertised client addresses to the addresses that the HTTP API connects to.
  std::map<std::string, std::string> http_api_routes;
  std::size_t max_http_streams = 10'000;
  std::optional<std::size_t> gateway_threads;  // empty: see gateway_threads.h
  // FitToFileLimit() may lower these. A port closes a new connection at once if the process has as
  // many descriptors open as its number says.
  std::size_t http_spare_connections = 1'000;  // besides the streams
  std::size_t client_descriptors = SIZE_MAX;   // for the client and etcd ports
  std::size_t http_descriptors = SIZE_MAX;
  storage::TableDescriptors::Limits table_descriptors;
  EtcdOptions etcd;
  TlsOptions tls;
  bool insecure = false;  // allows ports that are open to other machines: see exposure.h

  spdlog::level::level_enum log_level = spdlog::level::info;
  LogFormat log_format = LogFormat::kText;
  std::string log_file;  // empty for stderr

  std::string zone;  // empty for none
  std::uint32_t leader_priority = 0;
  bool transfer_leader_when_slow = true;
  raft::Duration verify_interval = std::chrono::hours(1);  // zero disables replica checks

  memory::Plan memory = memory::MakePlan({}, std::uint64_t{8} << 30);
  ReplicaOptions replica;
  storage::LogOptions log;
  storage::DatabaseOptions database;
  ServiceLimits service;
  TraceOptions traces;

  // The value of every flag, including defaults, by its name without the leading dashes.
  std::map<std::string, std::string> settings;
  // Called once, when all ports accept connections. May be null.
  std::function<void()> on_serving;
  // Replaces this process with a new one, and does not return. If null, the server aborts and
  // relies on its supervisor for the restart.
  std::function<void(const std::string& reason)> restart;
  // Reads the configuration again on SIGHUP. Called on a worker thread. If null, the settings are
  // not reloaded.
  std::function<storage::Result<ServerOptions>()> reload;

  const TlsOptions& etcd_port_tls() const { return etcd.tls.enabled() ? etcd.tls : tls; }
};

// Computes the ID that identifies the cluster on every connection and in every data directory, so
// that nodes reject messages from other clusters. It is the 64-bit FNV-1a hash of "quorate 1\n",
// the cluster name, "\n", and "<id>=<host:port>\n" for each member in ascending order of id. The
// result is never 0, and the formula must never change.
std::uint64_t ClusterId(const std::string& cluster_name,
                        const std::map<raft::NodeId, HostPort>& members);

}  // namespace quorate::server
