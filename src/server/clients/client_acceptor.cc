#include "src/server/clients/client_acceptor.h"

#include <format>

#include "client/proto/frame.h"
#include "client/proto/wire.pb.h"
#include "src/server/clients/client_registry.h"
#include "src/server/clients/connection_log.h"
#include "src/server/metrics/metrics.h"
#include "src/server/net/connection.h"
#include "src/server/net/loop.h"
#include "src/server/net/transport_security.h"
#include "src/server/protocol/errors.h"
#include "src/server/protocol/service_limits.h"

namespace quorate::server {
namespace {

constexpr raft::Duration kClientAckTimeout{30'000'000};

}  // namespace

ClientAcceptor::ClientAcceptor(Deps deps)
    : deps_(std::move(deps)),
      sockets_(std::make_shared<memory::Account>(deps_.pools.clients, memory::Port::kSockets)) {}

storage::Status ClientAcceptor::Start(std::unique_ptr<Listener> listener,
                                      std::shared_ptr<tls::PipeListener> pipes) {
  listener_ = std::move(listener);
  pipes_ = std::move(pipes);
  pipes_->Start([this](tls::Stream stream) { Accept(std::move(stream)); });
  return listener_->Start([this](boost::asio::ip::tcp::socket socket) {
    Accept(deps_.security.Accept(std::move(socket), TransportSecurity::Port::kClients));
  });
}

void ClientAcceptor::Accept(tls::Stream stream) {
  ++deps_.metrics.connections_accepted;
  const bool has_capacity = deps_.clients.EvictStalledHandshakes();
  if (has_capacity && !stream.is_pipe()) TuneSocket(stream.socket(), kClientAckTimeout);
  auto connection =
      std::make_shared<Connection>(deps_.loop, std::move(stream), wire::kMaxClientFrameBytes);
  if (!has_capacity) return Reject(*connection);
  connection->Start(*Register(connection));
}

void ClientAcceptor::Adopt(const std::shared_ptr<Connection>& connection,
                           const wire::Frame& hello) {
  if (listener_ == nullptr) return connection->Close();
  ++deps_.metrics.connections_accepted;
  if (!deps_.clients.EvictStalledHandshakes()) {
    Reject(*connection);
    return connection->CloseAfterFlush();
  }
  const std::shared_ptr<ClientConnection> client = Register(connection);
  client->memory->MarkAsGateway();  // the peer port is for members
  connection->HandOver(*client, wire::kMaxClientFrameBytes, kClientAckTimeout);
  client->OnFrame(hello);
}

void ClientAcceptor::Stop() {
  if (listener_) listener_->Stop();
  if (pipes_) pipes_->Stop();
}

std::shared_ptr<ClientConnection> ClientAcceptor::Register(std::shared_ptr<Connection> connection) {
  std::shared_ptr<ClientConnection> client = deps_.make_client();
  deps_.clients.Add(client);
  client->connection = std::move(connection);
  client->memory = std::make_shared<memory::Account>(deps_.pools.clients, memory::Port::kNative);
  client->reserve = std::make_shared<memory::Account>(deps_.pools.reserve, memory::Port::kNative);
  client->socket_memory = memory::Charge(sockets_, deps_.clients.socket_bytes());
  client->memory->SetOverhead(deps_.clients.socket_bytes());
  client->connection->ChargeTo(client->memory);
  return client;
}

void ClientAcceptor::Reject(Connection& connection) {
  ++deps_.metrics.refusals[wire::TOO_MANY];
  deps_.metrics.rejections.Count(RejectionCause::kConnections,
                                 "the node has reached its limit of client connections");
  const bool logged = deps_.warnings.Warn("client connection rejected: too many connections", {},
                                          {{"limit", deps_.clients.max_connections()}});
  // A flood of connections is closed without replies, because each reply keeps a socket open.
  if (!logged) return;
  const bool limited_by_memory = deps_.clients.max_connections() < deps_.limits.max_connections;
  wire::HelloReply reply;
  *reply.mutable_error() = MakeError(
      wire::TOO_MANY, wire::CAUSE_CONNECTION_LIMIT,
      std::format("this node has reached its limit of {} client connections "
                  "(--max-connections). {}",
                  deps_.clients.max_connections(),
                  limited_by_memory ? "Raise --memory, which lowers it, or try another node"
                                    : "Try another node"),
      OverLimit{deps_.clients.all().size(), deps_.clients.max_connections()});
  SendHelloReply(reply, 0, connection);
  connection.CloseAfterFlush();
}

}  // namespace quorate::server
