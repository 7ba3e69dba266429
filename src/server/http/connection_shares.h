// Divides a port's connections and their memory between users.
#pragma once

#include <cstddef>
#include <memory>
#include <span>

#include "src/server/http/port_connection.h"

namespace quorate::server {

// Users with many connections may borrow the last sixteenth of a port's limit.
struct ConnectionCensus {
  std::size_t identified = 0;  // the connections that have a user
  // The rest describes only the connections of the users with many.
  std::size_t of_large_users = 0;
  std::shared_ptr<PortConnection> longest_idle;
  std::shared_ptr<PortConnection> newest;
};
ConnectionCensus CountConnections(std::span<const PortConnection::List> stages);

// Whether an idle connection should be closed to free its own memory.
bool IsSurplusConnection(const PortConnection& connection, PortConnection::Clock::time_point now);

// Pages such as /metrics need no user. With access control, this charges a connection that has none
// to the name in its certificate, or else to the unknown user.
void ChargeToViewer(const HttpRequest& request);

}  // namespace quorate::server
