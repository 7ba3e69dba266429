// The etcd port, which serves gRPC and HTTP requests and passes them to src/etcd_api.
#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "src/gateway/message/load.h"
#include "src/server/net/listener.h"
#include "src/server/net/transport_security.h"
#include "src/server/util/logger.h"

namespace quorate {
class EtcdApi;
}

namespace quorate::server {

// Runs on its own thread.
class EtcdServer {
 public:
  EtcdServer(std::size_t max_connections, const memory::Pools& pools, const Logger& log);
  ~EtcdServer();

  // The port's context. Objects that use it must be destroyed after Stop() and before the server.
  boost::asio::io_context& io();
  // `streams` counts all HTTP/2 streams, and the long-running requests of HTTP/1.1. After Start(),
  // only the port's thread may use it.
  const HttpLoad& load() const;

  // See HttpServer::ObserveTlsRejections().
  void ObserveTlsRejections(std::function<void(std::string)> observer);
  // `api` must exist until Stop() has returned. `has_users` is as in gateway::AccessRules.
  storage::Status Start(std::unique_ptr<Listener> listener, const TransportSecurity& security,
                        EtcdApi& api, std::shared_ptr<const std::atomic<bool>> has_users = nullptr);
  // Ends the open streams, waits up to 500 ms for watches and other calls, and joins the thread.
  // Must be called from another thread.
  void Stop();

 private:
  class Impl;
  const std::unique_ptr<Impl> impl_;
};

}  // namespace quorate::server
