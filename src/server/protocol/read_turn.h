// Names those who take turns when reads or watches have to wait.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "src/server/protocol/request.h"

namespace quorate::server {

struct ReadTurn {
  // A connection, and on that of a gateway one of its callers.
  using Caller = std::pair<const Client*, std::uint64_t>;
  // A user, or without access control a connection or a caller of a member's port.
  using Owner = std::pair<std::string, Caller>;

  Owner owner;
  Caller caller;
};

// The request must have been admitted.
inline ReadTurn ReadTurnOf(const Request& request) {
  const Client& client = *request.client;
  const ReadTurn::Caller caller{&client, client.is_gateway ? request.caller : 0};
  const bool has_user = client.memory != nullptr && client.memory->has_user();
  if (has_user) return {ReadTurn::Owner(client.user, {}), caller};
  const bool is_port = client.memory != nullptr && client.memory->is_gateway();
  return {ReadTurn::Owner({}, is_port ? caller : ReadTurn::Caller(&client, 0)), caller};
}

}  // namespace quorate::server
