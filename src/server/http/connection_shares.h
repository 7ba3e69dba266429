// Divides the memory of a port's connections between users.
#pragma once

#include "src/server/http/port_connection.h"

namespace quorate::server {

// Whether an idle connection should be closed to free its own memory.
bool IsSurplusConnection(const PortConnection& connection, PortConnection::Clock::time_point now);

// Pages such as /metrics need no user. With access control, this charges a connection that has none
// to the name in its certificate, or else to the unknown user.
void ChargeToViewer(const HttpRequest& request);

}  // namespace quorate::server
