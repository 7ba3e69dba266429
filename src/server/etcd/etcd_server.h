// The etcd port, which serves gRPC and HTTP requests and passes them to src/etcd_api.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "src/memory/pool.h"
#include "src/server/http/http_server.h"
#include "src/server/net/listener.h"
#include "src/server/net/transport_security.h"
#include "src/server/util/logger.h"

namespace quorate {
class EtcdApi;
}

namespace quorate::server {

// HttpServer accepts the connections and serves HTTP/1.1. It hands over those that use HTTP/2.
class EtcdServer {
 public:
  // `on_tls_rejection` is as in HttpCallbacks.
  EtcdServer(std::size_t threads, std::size_t max_connections, const memory::Pools& pools,
             std::function<void(const std::string&)> on_tls_rejection, const Logger& log);
  EtcdServer(EtcdServer&&) = delete;
  ~EtcdServer();

  std::size_t threads() const { return http_.threads(); }
  // Objects that use a thread's context must be destroyed after Stop() and before the server.
  boost::asio::io_context& io(std::size_t thread) { return http_.io(thread); }
  // `streams` counts all HTTP/2 streams, and the long-running requests of HTTP/1.1. After Start(),
  // only that thread may use it.
  const HttpLoad& load(std::size_t thread) { return http_.load(thread); }

  // `apis` has one for each thread, and they must exist until Stop() has returned. `has_users` is
  // as in gateway::AccessRules.
  storage::Status Start(std::unique_ptr<Listener> listener, const TransportSecurity& security,
                        const std::vector<std::unique_ptr<EtcdApi>>& apis,
                        const std::shared_ptr<const std::atomic<bool>>& has_users);
  // Ends the open streams, waits up to 500 ms for watches and other calls, and joins the threads.
  // Must be called from another thread.
  void Stop();

 private:
  class Handler;

  HttpCallbacks Callbacks(std::function<void(const std::string&)> on_tls_rejection);
  HttpProfile Profile(std::size_t max_connections);

  std::vector<std::unique_ptr<Handler>> handlers_;  // by thread
  HttpServer http_;
};

}  // namespace quorate::server
