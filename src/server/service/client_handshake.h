// Takes a new connection through its hello: encryption, protocol version, authentication and
// admission of the user.
#pragma once

#include <cstdint>

#include "client/proto/frame.h"
#include "client/proto/wire.pb.h"

namespace quorate::server {

class Authenticator;
class Authorizer;
class ClientConnection;
class ClientRegistry;
class ConnectionLog;
class HelloHandler;
class Logger;
class TransportSecurity;
struct Metrics;

// For the event loop's thread.
class ClientHandshake {
 public:
  struct Deps {
    Logger& log;
    ConnectionLog& warnings;
    Metrics& metrics;
    const TransportSecurity& security;
    HelloHandler& hello;
    Authenticator& authenticator;
    Authorizer& authorizer;
    ClientRegistry& clients;
    bool relies_on_access_control = false;  // as in Service::Deps
  };
  explicit ClientHandshake(const Deps& deps) : deps_(deps) {}

  // Handles the first frame of a connection. The reply may be sent later, after a password check.
  void OnHello(ClientConnection& client, const wire::Frame& frame);
  // If the members have changed, sends a new hello reply to the clients that asked for notices.
  void AnnounceMembers();

 private:
  void Finish(ClientConnection& client, wire::HelloReply reply, std::uint64_t request_id);

  const Deps deps_;
};

}  // namespace quorate::server
