#include "src/server/http/connection_shares.h"

#include <string_view>

#include "src/server/http/http_limits.h"

namespace quorate::server {

// A connection that has never sent a request has no user who could pay for it.
bool IsSurplusConnection(const PortConnection& connection, PortConnection::Clock::time_point now) {
  if (connection.stage() != PortConnection::Stage::kIdle) return false;
  const memory::Account& account = connection.account();
  if (account.has_user()) return !account.Allows({memory::Purpose::kUserConnections});
  return !connection.used() && now - connection.opened_at() >= kHttpScarceTimeout &&
         !account.Allows({memory::Purpose::kUnusedConnection});
}

void ChargeToViewer(const HttpRequest& request) {
  if (request.account->has_user()) return;
  request.ChargeTo(request.user.empty() ? memory::kUnknownUser : std::string_view(request.user));
}

}  // namespace quorate::server
