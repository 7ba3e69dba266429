// Accepts connections on the client port and from the node's own gateways, and rejects those above
// --max-connections.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "base/result.h"
#include "client/proto/frame.h"
#include "client/tls/pipe_listener.h"
#include "src/memory/account.h"
#include "src/server/net/listener.h"

namespace quorate::server {

class ClientConnection;
class ClientRegistry;
class Connection;
class ConnectionLog;
class Loop;
class TransportSecurity;
struct Metrics;
struct ServiceLimits;

// For the event loop's thread.
class ClientAcceptor {
 public:
  struct Deps {
    Loop& loop;
    ConnectionLog& warnings;
    Metrics& metrics;
    const ServiceLimits& limits;
    const TransportSecurity& security;
    const memory::Pools& pools;
    ClientRegistry& clients;
    // Creates the object that receives the events of a new connection.
    std::function<std::shared_ptr<ClientConnection>()> make_client;
  };
  explicit ClientAcceptor(Deps deps);

  storage::Status Start(std::unique_ptr<Listener> listener,
                        std::shared_ptr<tls::PipeListener> pipes);
  // Takes over a connection whose handshake has arrived at the peer port.
  void Adopt(const std::shared_ptr<Connection>& connection, const wire::Frame& hello);
  void Stop();

 private:
  void Accept(tls::Stream stream);
  std::shared_ptr<ClientConnection> Register(std::shared_ptr<Connection> connection);
  void Reject(Connection& connection);

  const Deps deps_;
  const std::shared_ptr<memory::Account> sockets_;
  std::unique_ptr<Listener> listener_;
  std::shared_ptr<tls::PipeListener> pipes_;
};

}  // namespace quorate::server
