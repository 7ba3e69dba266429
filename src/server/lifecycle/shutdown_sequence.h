// This folder handles signals, reloads and shutdown of a running server. Reading order:
//
//   signal_handler.h        turns signals into calls on the event loop
//   shutdown_sequence.h     this file: graceful shutdown after a signal or removal
//   config_reloader.h       configuration reload (SIGHUP)
//   certificate_watcher.h   TLS certificate reload and expiry warnings
//   stall_handler.h         what a node does about a stalled thread
#pragma once

#include <boost/asio/steady_timer.hpp>
#include <cstdint>

#include "raft/types.h"
#include "src/server/leader_transfer/handover.h"

namespace quorate::server {

class EtcdPort;
class HttpServer;
class Logger;
class Loop;
class PeerTransport;
class PreferredLeaderMonitor;
class Replica;
class Service;
class Tracer;

// Shuts the server down gracefully:
//
//   1. Closes the etcd port, whose calls in flight still need the client port, for at most 0.5 s.
//   2. Stops accepting requests and transfers leadership, for at most 1 s.
//   3. Drains requests in flight, until at most 2 s after the start of step 2.
//   4. Flushes the replica, which marks the log as cleanly closed.
//   5. Stops the HTTP server, the peer transport and the event loop.
//
// If this takes more than 30 s, the process exits with EX_TEMPFAIL and without the clean mark.
//
// Runs on the event loop thread. Its dependencies must outlive it.
class ShutdownSequence {
 public:
  struct Deps {
    Loop& loop;
    const Logger& log;
    Replica& replica;
    PeerTransport& transport;
    Service& service;
    HttpServer& http;
    PreferredLeaderMonitor& preferred_leader;
    Tracer* tracer = nullptr;  // null if tracing is off
    EtcdPort* etcd = nullptr;  // null if that port is off
  };
  explicit ShutdownSequence(const Deps& deps);

  // Starts the sequence and returns. Later calls do nothing.
  void Start();
  bool started() const { return stage_ != Stage::kNotStarted; }

 private:
  enum class Stage : std::uint8_t { kNotStarted, kClosingEtcdPort, kDraining, kFlushing };

  void StopAccepting();
  void Poll();
  void Flush();

  const Deps deps_;
  boost::asio::steady_timer timer_;
  Handover handover_;
  Stage stage_ = Stage::kNotStarted;
  raft::Time started_at_{0};
};

}  // namespace quorate::server
