// Owns the open client connections, and closes those that fail, stall or time out.
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "client/common/validation.h"
#include "raft/types.h"
#include "src/server/clients/client_connection.h"
#include "src/server/metrics/rejections.h"

namespace quorate::server {

class Authorizer;
class ConnectionLog;
struct Metrics;
struct ServiceLimits;

// For the event loop's thread.
class ClientRegistry {
 public:
  struct Deps {
    ConnectionLog& warnings;
    Metrics& metrics;
    const ServiceLimits& limits;
    const memory::Pool& memory;
    bool uses_tls;
    Authorizer& authorizer;
  };
  explicit ClientRegistry(const Deps& deps) : deps_(deps) {}

  void Add(const std::shared_ptr<ClientConnection>& client);
  void MarkHelloDone(ClientConnection& client);

  // Closes the connection once its replies are written. This may destroy `client`, unless it has
  // requests in flight, which continue.
  void Remove(ClientConnection& client);
  void RemoveAll();
  // Counts and logs the reason, sends it to the client, and removes the client.
  void CloseWith(ClientConnection& client, const wire::Error& reason);
  // The same, but drops the unsent replies if the client does not take them at once.
  void Evict(ClientConnection& client, const wire::Error& reason);
  // The same for a connection that cannot receive a reply yet.
  void Reject(ClientConnection& client, RejectionCause cause, const std::string& reason);

  // Evicts connections that do not finish their TLS handshake or hello, so that they cannot lock
  // out other clients. Returns whether another connection fits.
  bool EvictStalledHandshakes();
  // With access control, a user who has many connections cannot take the last free ones, or the
  // last free memory. This charges the connection to its user.
  Validation<wire::Error> ValidateShare(const ClientConnection& client) const;
  // Closes silent and stalled connections, and drops idle cursors and buffers.
  void Sweep(raft::Time now);

  const std::set<std::shared_ptr<ClientConnection>>& all() const { return clients_; }
  std::size_t queued_bytes() const;
  // The memory of an idle connection.
  std::size_t socket_bytes() const;
  // --max-connections, or less if that many would take half of the memory for clients.
  std::size_t max_connections() const;
  // Whether a client with watches was removed since the last call.
  bool TakeOrphanedWatches() { return std::exchange(orphaned_watches_, false); }

 private:
  const char* DisconnectReason(const ClientConnection& client, raft::Time now) const;

  const Deps deps_;
  std::set<std::shared_ptr<ClientConnection>> clients_;
  // The clients that have not completed their hello, oldest first.
  std::list<ClientConnection*> handshaking_;
  bool orphaned_watches_ = false;
};

}  // namespace quorate::server
