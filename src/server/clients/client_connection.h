// src/server/clients manages the connections of the client port. Reading order:
//
//   client_connection.h  this file: the state of one connection
//   client_acceptor.h    accepts connections, or rejects them at the limit
//   client_registry.h    owns the open connections, and closes them
//   memory_reclaimer.h   closes those that hold too much memory
//   connection_log.h     rate-limited warnings about rejected and closed connections
//
// src/server/service handles the frames that arrive on them.
#pragma once

#include <cstdint>
#include <list>
#include <memory>

#include "client/proto/wire.pb.h"
#include "raft/types.h"
#include "src/server/net/connection.h"
#include "src/server/protocol/request.h"
#include "src/server/util/clock.h"

namespace quorate::server {

// A connected client. A subclass handles the events of its connection.
class ClientConnection : public Client,
                         public ConnectionEvents,
                         public std::enable_shared_from_this<ClientConnection> {
 public:
  // Sends a receipt if one is due. See client/proto/receipt.h.
  void OnPartialFrame() override;

  const raft::Time connected_at = BootTime();
  memory::Charge socket_memory;
  bool hello_done = false;
  std::list<ClientConnection*>::iterator handshaking_position;  // valid until hello_done
  bool catching_up = false;  // reading is paused while a request waits for current permissions
  bool has_waited = false;   // a request has waited since the permissions became outdated
  bool wants_receipts = false;
  raft::Time next_receipt{0};
};

// With a `request_id` of 0, the reply is a notice: new members, or the reason for closing.
void SendHelloReply(const wire::HelloReply& reply, std::uint64_t request_id, Connection& connection,
                    std::uint16_t flags = 0);

}  // namespace quorate::server
