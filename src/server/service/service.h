// src/server/service: serves the client protocol (client/proto/wire.proto).
//
//   service.h                   connects the parts below with clients/ and the replica
//   components.h                constructs the handlers
//   client_handshake.h          takes a new connection through its hello and authentication
//   request_dispatcher.h        passes each request to its handler
//   hello_handler.h             the contents of hellos and pings
//   write_handler.h             writes and sessions
//   get_handler.h               one key
//   multi_get_handler.h         several keys at one index
//   scan_handler.h              ranges and their cursors
//   history_handler.h           the status of the history, and a key's versions
//   lease_handler.h             leases and their keys
//   watch_handler.h             changes of keys
//   members_handler.h           the member list and membership changes
//   leader_transfer_handler.h   leader transfer on request
//   snapshot_handler.h          snapshots for backups
//   access_handler.h            the list of users and roles
//   status_handler.h            this node's status
//   observe_handler.h           diagnostic documents
//
// The handlers build on rpc/, reads/, writes/, auth/ and protocol/. Their dependencies must outlive
// them, and the views in a frame are valid only during Handle(). Every admitted request gets
// exactly one reply: its result, an error, or a timeout at its deadline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "raft/types.h"
#include "src/memory/pool.h"
#include "src/node/host/renewal.h"
#include "src/server/auth/pending_access.h"
#include "src/server/net/transport_security.h"
#include "src/server/peer/read_origins.h"
#include "src/server/protocol/service_limits.h"

namespace quorate::tls {
class PipeListener;
}

namespace quorate::wire {
class NodeStatus;
struct Frame;
}  // namespace quorate::wire

namespace quorate::server {

class ClientAcceptor;
class ClientHandshake;
class ClientRegistry;
class Connection;
class ConnectionLog;
class DirectReadFeeder;
class DirectReads;
class Listener;
class Logger;
class Loop;
class Replica;
class RequestDispatcher;
class RequestLog;
class MemoryReclaimer;
class StallMeter;
class Tracer;
struct Metrics;
struct Read;
struct ServiceComponents;
struct WriteResult;

// The known client address of each member. The Server owns the map, and the peer transport learns
// the addresses.
using ClientAddresses = std::map<raft::NodeId, std::string>;

// For the event loop's thread.
class Service {
 public:
  struct Deps {
    Loop& loop;
    StallMeter& stalls;
    Logger& log;
    Metrics& metrics;
    Replica& replica;
    const ClientAddresses& addresses;
    const ClientAddresses& http_urls;  // the same for /v1/
    std::function<wire::NodeStatus()> status;
    // Returns a diagnostic document (status/monitor.h), or nullopt for an unknown name.
    std::function<std::optional<std::string>(std::string_view name)> document;
    Tracer* traces = nullptr;  // null if tracing is off
    TransportSecurity security{};
    PendingAccess pending_access{};   // found in the log at startup
    std::string_view document_names;  // the names that `document` accepts, for error messages
    // The voters that could take over from this node, with the best first.
    std::function<std::vector<raft::NodeId>()> successors;
    bool relies_on_access_control = false;  // of the client port: see config/exposure.h
  };

  Service(Deps deps, const ServiceLimits& limits, memory::Pools pools);
  ~Service();

  storage::Status Start(std::unique_ptr<Listener> listener,
                        std::shared_ptr<tls::PipeListener> pipes);
  // Lets the gateways read the state on their own threads. `reads` must outlive the service.
  void Feed(DirectReads& reads);
  // See ClientAcceptor::Adopt().
  void Adopt(const std::shared_ptr<Connection>& connection, const wire::Frame& hello);

  void SetLimits(const ServiceLimits& limits) { limits_ = limits; }
  const ServiceLimits& limits() const { return limits_; }

  // The Server forwards these results from the replica.
  std::vector<Renewal> HeldRenewals() const;
  bool MayEnterLog(std::uint64_t ticket, raft::Term term);
  void OnWrite(std::uint64_t ticket, const WriteResult& result);
  void OnRead(const Read& read);
  // Call it after each pass of the replica.
  void OnPass();
  // Call it when the members or their client addresses may have changed. If they have, it notifies
  // the clients that asked for member notices.
  void AnnounceMembers();

  // Returns the next request deadline. OnDeadline() replies to the requests that have reached
  // theirs.
  raft::Time NextDeadline() const;
  void OnDeadline(raft::Time now);
  // Call it once a second. Closes silent and stalled connections, drops idle cursors, and logs
  // changes of users and roles.
  void Sweep(raft::Time now);

  // While `reason` is not empty, sends the clients to other nodes. Call it several times a second.
  void SetStall(const std::string& reason, raft::Time now);

  // Stops accepting connections and requests. Admitted requests continue.
  void StopAccepting();
  // Poll it every few milliseconds after StopAccepting(). Returns true once closing the connections
  // would leave no client with an unknown outcome.
  bool Drained();
  // Rejects the remaining requests, and closes each connection once its replies are written.
  void Finish();

  std::size_t connections() const;
  std::size_t watches() const;
  std::size_t queued_bytes() const;
  const memory::Pools& pools() const { return pools_; }
  RequestLog& request_log();
  // See Authorizer::IsStale().
  bool HasStalePermissions(std::string_view user) const;
  // Returns the request ids and trace contexts of these reads.
  ReadOrigins OriginsOf(std::span<const Read> reads) const;

 private:
  class RoutedClient;

  const Deps deps_;
  ServiceLimits limits_;
  const memory::Pools pools_;
  const std::unique_ptr<ServiceComponents> components_;
  const std::unique_ptr<ConnectionLog> warnings_;
  const std::unique_ptr<ClientRegistry> clients_;
  const std::unique_ptr<MemoryReclaimer> reclaimer_;
  const std::unique_ptr<ClientHandshake> handshake_;
  const std::unique_ptr<RequestDispatcher> dispatcher_;
  const std::unique_ptr<ClientAcceptor> acceptor_;
  std::unique_ptr<DirectReadFeeder> feeder_;  // null before Feed()
};

}  // namespace quorate::server
