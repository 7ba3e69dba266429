#include "src/server/clients/client_registry.h"

#include <algorithm>
#include <utility>

#include "src/server/auth/authorizer.h"
#include "src/server/clients/connection_log.h"
#include "src/server/metrics/metrics.h"
#include "src/server/protocol/errors.h"
#include "src/server/protocol/service_limits.h"
#include "src/server/rpc/request_memory.h"

namespace quorate::server {
namespace {

// A new connection cannot be evicted for this long. Otherwise a burst of connections would evict
// each other.
constexpr raft::Duration kHelloGracePeriod{250'000};
constexpr std::size_t kMaxHandshakes = 1024;  // OpenSSL holds about 48 KiB per open handshake
constexpr std::size_t kPlainSocketBytes = 2 << 10;
constexpr std::size_t kTlsSocketBytes = 16 << 10;
// The last sixteenth of the connections is for users who have at most this many.
constexpr std::ptrdiff_t kFewConnections = 16;

}  // namespace

void ClientRegistry::Add(const std::shared_ptr<ClientConnection>& client) {
  clients_.insert(client);
  client->handshaking_position = handshaking_.insert(handshaking_.end(), client.get());
}

void ClientRegistry::MarkHelloDone(ClientConnection& client) {
  client.hello_done = true;
  handshaking_.erase(client.handshaking_position);
}

void ClientRegistry::Remove(ClientConnection& client) {
  if (!client.hello_done) handshaking_.erase(client.handshaking_position);
  client.cursors.clear();
  client.socket_memory = {};
  client.memory->SetOverhead(0);
  if (client.watches > 0) orphaned_watches_ = true;
  deps_.authorizer.ReleaseClient(client);
  std::exchange(client.connection, nullptr)->CloseAfterFlush();
  clients_.erase(client.shared_from_this());
}

void ClientRegistry::RemoveAll() {
  while (!clients_.empty()) Remove(**clients_.begin());
}

void ClientRegistry::CloseWith(ClientConnection& client, const wire::Error& reason) {
  deps_.metrics.CountRejection(reason);
  deps_.warnings.Warn("client connection closed",
                      {.client = client.name, .remote = client.connection.get()},
                      {{"reason", reason.message()}});
  wire::HelloReply reply;
  *reply.mutable_error() = reason;
  SendHelloReply(reply, 0, *client.connection);
  Remove(client);
}

void ClientRegistry::Evict(ClientConnection& client, const wire::Error& reason) {
  const std::shared_ptr<Connection> connection = client.connection;
  CloseWith(client, reason);
  connection->FlushNow();
  if (connection->queued_bytes() > 0) connection->Close();
}

std::size_t ClientRegistry::socket_bytes() const {
  return deps_.uses_tls ? kTlsSocketBytes : kPlainSocketBytes;
}

std::size_t ClientRegistry::max_connections() const {
  return std::min(deps_.limits.max_connections,
                  deps_.memory.limit(memory::Port::kSockets) / 2 / socket_bytes());
}

Validation<wire::Error> ClientRegistry::ValidateShare(const ClientConnection& client) const {
  const auto access = deps_.authorizer.enforced_access();
  if (access == nullptr) return {};
  ChargeToUser(client, access.get());
  if (!client.memory->is_gateway() && !client.memory->Allows({memory::Purpose::kUserConnections})) {
    return std::unexpected(OutOfMemory(*client.memory));
  }
  const std::size_t shared = max_connections() - max_connections() / 16;
  if (clients_.size() <= shared) return {};
  const auto own = std::ranges::count_if(
      clients_, [&](const auto& other) { return other->hello_done && other->user == client.user; });
  if (own < kFewConnections) return {};
  return std::unexpected(
      MakeError(wire::TOO_MANY, wire::CAUSE_CONNECTION_LIMIT,
                "this node keeps its last free connections (--max-connections) for users who have "
                "few. Close some, or try another node",
                OverLimit{clients_.size(), shared}));
}

void ClientRegistry::Reject(ClientConnection& client, RejectionCause cause,
                            const std::string& reason) {
  deps_.metrics.rejections.Count(cause, reason);
  deps_.warnings.Warn("client connection rejected", {.remote = client.connection.get()},
                      {{"reason", reason}});
  Remove(client);
}

bool ClientRegistry::EvictStalledHandshakes() {
  const auto full = [this] { return clients_.size() >= max_connections(); };
  const raft::Time now = BootTime();
  while (!handshaking_.empty() && (full() || handshaking_.size() >= kMaxHandshakes)) {
    ClientConnection& oldest = *handshaking_.front();
    if (now - oldest.connected_at < kHelloGracePeriod) break;
    ++deps_.metrics.refusals[wire::TOO_MANY];
    const std::shared_ptr<Connection> connection = oldest.connection;
    Reject(oldest, RejectionCause::kConnections,
           "evicted for a newer connection before completing the handshake");
    connection->Close();  // immediately, to free its file descriptor
  }
  return !full();
}

// Returns null if the connection may stay open.
const char* ClientRegistry::DisconnectReason(const ClientConnection& client, raft::Time now) const {
  const Connection& connection = *client.connection;
  if (!client.hello_done && now - client.connected_at > deps_.limits.hello_timeout)
    return "handshake timed out";
  const auto waiting = connection.waiting_since();
  if (waiting && now - *waiting > deps_.limits.partial_frame_timeout) {
    return "incomplete request timed out";
  }
  // When memory is scarce, a client that reads nothing is disconnected however little is queued.
  const std::size_t threshold =
      deps_.memory.State(memory::Port::kNative).IsScarce() ? 0 : deps_.limits.pause_output_bytes;
  const auto blocked = connection.blocked_since();
  if (connection.queued_bytes() > threshold && blocked &&
      now - *blocked > deps_.limits.stalled_timeout) {
    return "the client is not reading its responses";
  }
  return nullptr;
}

void ClientRegistry::Sweep(raft::Time now) {
  for (auto next = clients_.begin(); next != clients_.end();) {
    ClientConnection& client = **next++;
    std::erase_if(client.cursors, [&](const auto& cursor) {
      return now - cursor.second.last_used > deps_.limits.cursor_idle;
    });
    client.connection->ReleaseBuffers();
    client.connection->ObserveReader(now);
    const char* reason = DisconnectReason(client, now);
    if (reason == nullptr) continue;
    if (client.hello_done) {
      deps_.warnings.Warn(
          "client connection closed", {.client = client.name, .remote = client.connection.get()},
          {{"reason", reason}, {"queued_bytes", client.connection->queued_bytes()}});
    }
    Remove(client);
  }
}

std::size_t ClientRegistry::queued_bytes() const {
  std::size_t total = 0;
  for (const auto& client : clients_) total += client->connection->queued_bytes();
  return total;
}

}  // namespace quorate::server
