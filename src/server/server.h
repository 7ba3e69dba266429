// `quorated`, the server process of one node. It runs a replica (src/node/replica.h) with real
// threads, sockets and disks. Reading order:
//
//   server.h            this file: constructs the components and connects them
//   net/                the event loop, sockets and TLS
//   peer/               messages between nodes. peer_dispatcher.h delivers the incoming ones
//   service/            client connections and one handler per request type
//   rpc/ protocol/      admission and replies, which all handlers share
//   reads/ writes/      their execution. Writes wait in global/ and scheduler/
//   auth/ watch/        authentication, permissions and quotas. Watches
//   config/ startup/    flags, and the steps from a data directory to a running node
//   lifecycle/          signals, configuration and certificate reload, graceful shutdown
//   leader_transfer/    moves leadership away from a slow leader, and to the preferred one
//   http/ status/       the HTTP port, and the reports that a node gives about itself
//   etcd/ http2/        the etcd port, and its HTTP/2 connections
//   metrics/ tracing/   Prometheus metrics, the request log and OpenTelemetry traces
//   util/               clocks, logging, worker threads and their watchdog
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "client/tls/pipe_listener.h"
#include "src/etcd_api/dev_history.h"
#include "src/gateway/health/forwarding_probe.h"
#include "src/memory/pool.h"
#include "src/node/replica.h"
#include "src/server/config/options.h"
#include "src/server/etcd/etcd_port.h"
#include "src/server/http/http_router.h"
#include "src/server/http/http_server.h"
#include "src/server/leader_transfer/preferred_leader_monitor.h"
#include "src/server/leader_transfer/slow_leader_monitor.h"
#include "src/server/lifecycle/certificate_watcher.h"
#include "src/server/lifecycle/config_reloader.h"
#include "src/server/lifecycle/corruption_monitor.h"
#include "src/server/lifecycle/replication_monitor.h"
#include "src/server/lifecycle/shutdown_sequence.h"
#include "src/server/lifecycle/signal_handler.h"
#include "src/server/lifecycle/stall_handler.h"
#include "src/server/metrics/metrics.h"
#include "src/server/net/loop.h"
#include "src/server/net/transport_security.h"
#include "src/server/peer/etcd_urls.h"
#include "src/server/peer/peer_transport.h"
#include "src/server/peer_dispatcher.h"
#include "src/server/reads/direct_reads.h"
#include "src/server/service/service.h"
#include "src/server/startup/first_index.h"
#include "src/server/startup/listeners.h"
#include "src/server/startup/recovery.h"
#include "src/server/status/gateway_sampler.h"
#include "src/server/status/log_batch_history.h"
#include "src/server/status/monitor.h"
#include "src/server/status/replica_verifier.h"
#include "src/server/status/restart_log.h"
#include "src/server/status/role_reporter.h"
#include "src/server/tracing/tracer.h"
#include "src/server/util/logger.h"
#include "src/server/util/stall_meter.h"

namespace quorate::server {

// Owns all components of a node, drives them from the event loop, and is the replica's Host. The
// thread that calls Run() becomes the event loop thread.
class Server final : private Host {
 public:
  // Binds the ports and recovers the data directory. Blocks, which can take long for a large
  // restore. Meanwhile only the HTTP port responds, with liveness and startup progress. `log` must
  // outlive the server.
  static storage::Result<std::unique_ptr<Server>> Open(const ServerOptions& options, Logger& log);
  ~Server() override;

  // Serves until Shutdown(), SIGTERM or SIGINT. A second signal exits the process immediately.
  // SIGHUP reloads the configuration. Fails if a port cannot accept connections.
  storage::Status Run();
  // Starts a graceful shutdown (see ShutdownSequence) and returns. Thread-safe.
  void Shutdown();

 private:
  Server(const ServerOptions& options, TransportSecurity security, TransportSecurity etcd_security,
         Logger& log);

  // The steps of startup, in order.
  storage::Status Bind();
  storage::Status StartHttp();
  void CreatePipeListener();
  storage::Status RecoverWhileServingHttp();
  void CreateReplica();
  void CreateForwardingProbe();
  void CreateComponents();
  storage::Status StartServing();
  storage::Status StartEtcdPort();
  void OnDevHistory(const Validation<>& enabled);

  HttpCallbacks HttpPortCallbacks();
  HttpLoad HttpPortLoad();
  // Called on the HTTP thread with that number.
  void ServeHttp(std::size_t thread, const HttpRequest& request, HttpReplyCallback respond);

  // Called from the event loop.
  void Pump();
  raft::Time NextDeadline() const;
  void OnDeadline(raft::Time now);
  void Sweep(raft::Time now);
  void HandleStalls(raft::Time now);
  void MarkRunning();
  void UpdatePeerRoutes();
  void SaveEtcdUrls();

  // Host.
  raft::Time Now() override;
  std::uint64_t ClockJumps() override;
  void Send(raft::Message message) override;
  void SendNow() override { loop_.FlushNow(); }
  void SendSnapshot(raft::NodeId to, SnapshotMessage message) override;
  void Run(WorkerQueue queue, std::function<void()> work, std::function<void()> done) override;
  void PumpSoon() override { loop_.PumpSoon(); }
  void Fatal(const std::string& reason) override;
  void RequestRestart(const std::string& reason) override;
  void OnRemoved(const std::string& reason) override;
  std::vector<Renewal> HeldRenewals() override;
  bool MayEnterLog(std::uint64_t ticket, raft::Term term) override;
  void OnWrite(std::uint64_t ticket, const WriteResult& result) override;
  void OnRead(const Read& read) override;
  void OnSoftState(const raft::SoftState& state) override;
  void OnPeerLostEntries(raft::NodeId peer) override;

  // A component is declared after those that it holds references to, so that it is destroyed first.
  // Callbacks through this class go in both directions, but none runs after the threads have
  // stopped.
  const ServerOptions options_;  // as at startup. ConfigReloader has the values in effect.
  Logger& log_;
  const TransportSecurity security_;
  const TransportSecurity etcd_security_;  // off unless the etcd port has its own certificate
  const raft::Time started_;
  const memory::Pools pools_;
  const std::size_t gateway_threads_;  // of each port
  gateway::CallInbox call_inbox_;      // outlives the calls of both gateways
  DirectReads direct_reads_;           // likewise
  Loop loop_;
  SignalHandler signals_{loop_.io(), log_};
  StartupProgress progress_;
  Metrics metrics_;
  GatewaySampler gateway_sampler_{loop_.io(), metrics_};
  CertificateWatcher certificates_{loop_, log_, options_, security_, etcd_security_, metrics_};
  RoleReporter role_reporter_{log_, metrics_};
  LogBatchHistory log_batches_;
  StallMeter stall_meter_;
  ClientAddresses client_addresses_;
  ClientAddresses http_urls_;
  const std::shared_ptr<ForwardingTable> forwarding_ = std::make_shared<ForwardingTable>();
  EtcdUrls etcd_urls_;
  std::unique_ptr<gateway::ForwardingProbe>
      forwarding_probe_;  // null without --http-api and --etcd-addr
  HttpServer http_;
  const std::unique_ptr<EtcdPort> etcd_;  // null if that port is off
  Watchdog watchdog_{log_};
  Listeners listeners_;  // each is moved to its component when that starts
  Recovered recovered_;  // its log and state machine are moved to replica_

  // Created after recovery.
  std::unique_ptr<RestartLog> restart_log_;
  std::unique_ptr<FirstIndexChooser> first_index_;
  std::unique_ptr<Replica> replica_;
  std::unique_ptr<ReplicaVerifier> verifier_;
  std::unique_ptr<Tracer> tracer_;  // null if tracing is off
  std::unique_ptr<Service> service_;
  ReadIndexLog* read_index_log_ = nullptr;  // owned by service_
  std::unique_ptr<PeerDispatcher> peer_dispatcher_;
  std::unique_ptr<PeerTransport> transport_;
  std::unique_ptr<SlowLeaderMonitor> slow_leader_;
  std::unique_ptr<PreferredLeaderMonitor> preferred_leader_;
  std::unique_ptr<StallHandler> stalls_;
  std::unique_ptr<ReplicationMonitor> replication_;
  std::unique_ptr<CorruptionMonitor> corruption_;
  std::unique_ptr<ConfigReloader> reloader_;
  std::unique_ptr<Monitor> monitor_;
  std::unique_ptr<ShutdownSequence> shutdown_;
  std::unique_ptr<etcd_api::DevHistory> dev_history_;  // only with --dev
  std::atomic<bool> awaits_dev_history_ = false;       // The HTTP threads read it.

  std::unique_ptr<HttpRouter> http_router_;   // created before recovery
  std::shared_ptr<tls::PipeListener> pipes_;  // the same

  raft::Position routed_configuration_;  // of the configuration behind the current routes
  raft::Time next_sweep_{0};
  raft::Time next_ping_{0};
  bool marking_running_ = false;  // a worker is writing to restart_log_
  storage::Status exit_status_;   // an error after Run() has entered the event loop
};

}  // namespace quorate::server
