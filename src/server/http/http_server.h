// This folder serves the HTTP port, for health probes, metrics scrapers, browsers and programs
// without a client library. Reading order:
//
//   http_server.h       this file: accepts connections, and deals them to the port's threads
//   http_thread.h       one of those threads, which admits requests and enforces timeouts
//   http_limits.h       the limits and timeouts
//   http_profile.h      the settings with which the etcd port uses the same server
//   http_connection.h   one connection, which uses request_parser.h and reply_format.h
//   connection_table.h  the limits on the connections of all threads (and connection_shares.h)
//   handshake_queue.h   keeps TLS handshakes from delaying established connections
//   http_router.h       maps paths to handlers. The /v1/ API is in src/http_api
//   overview_feed.h     the /cluster document, which describes all members
//   page.h              the console, which displays that document in a browser
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <cstddef>
#include <memory>
#include <vector>

#include "src/gateway/message/load.h"
#include "src/server/http/connection_table.h"
#include "src/server/http/http_limits.h"
#include "src/server/http/http_profile.h"
#include "src/server/http/http_thread.h"
#include "src/server/net/listener.h"
#include "src/server/net/transport_security.h"
#include "src/server/util/logger.h"

namespace quorate::server {

// Runs on its own threads, so that a large body or a slow reader does not block the event loop. A
// connection stays on one thread. The first thread also runs the listener.
class HttpServer {
 public:
  // Each thread counts in a copy of `load`.
  HttpServer(HttpCallbacks callbacks, std::size_t threads, const HttpLoad& load, const Logger& log,
             HttpProfile profile = {});
  HttpServer(HttpServer&&) = delete;
  ~HttpServer() { Stop(); }

  std::size_t threads() const { return threads_.size(); }
  // Objects that use a thread's context must be destroyed before the server.
  boost::asio::io_context& io(std::size_t thread) { return threads_.at(thread)->io(); }
  // After Start(), only that thread may use it.
  HttpLoad& load(std::size_t thread) { return threads_.at(thread)->load(); }
  // Before Start(). Replaces kHttpSpareConnections.
  void SetSpareConnections(std::size_t connections) { spare_connections_ = connections; }
  // `listener` must be bound on io(0).
  storage::Status Start(std::unique_ptr<Listener> listener, const TransportSecurity& security = {});
  // Waits up to 500 ms for replies in progress, then joins the threads. Must be called from another
  // thread.
  void Stop();

 private:
  void SetLimits();
  // These run on the first thread.
  void Accept(boost::asio::ip::tcp::socket socket);
  void Deal(boost::asio::ip::tcp::socket socket, const ConnectionTable::Record& record);
  void OnReady(std::size_t thread, std::size_t adopted);
  bool ChooseNextThread();

  HttpPortSettings settings_;
  ConnectionTable table_;
  std::vector<std::unique_ptr<HttpThread>> threads_;
  std::unique_ptr<Listener> listener_;
  std::size_t spare_connections_ = kHttpSpareConnections;
  bool running_ = false;

  // By thread, the connections that it has been dealt and has not reported as adopted. A thread
  // with `max_pending_` is skipped, so one that is stalled or busy with handshakes gets no more.
  std::vector<std::size_t> pending_;
  std::size_t max_pending_ = 1;
  std::size_t next_ = 0;  // it has fewer than `max_pending_`, unless the listener is paused
  bool paused_ = false;
};

}  // namespace quorate::server
