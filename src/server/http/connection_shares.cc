#include "src/server/http/connection_shares.h"

#include <string_view>
#include <unordered_map>

#include "src/server/http/http_limits.h"

namespace quorate::server {

ConnectionCensus CountConnections(std::span<const PortConnection::List> stages) {
  ConnectionCensus census;
  std::unordered_map<std::string_view, std::size_t> by_user;
  for (const PortConnection::List& stage : stages) {
    for (const auto& connection : stage) {
      if (!connection->account().has_user()) continue;
      ++census.identified;
      ++by_user[connection->account().user()];
    }
  }
  if (by_user.empty()) return census;
  for (const PortConnection::List& stage : stages) {
    for (const auto& connection : stage) {
      if (by_user[connection->account().user()] <= kHttpFewConnections) continue;
      ++census.of_large_users;
      if (census.longest_idle == nullptr && connection->stage() == PortConnection::Stage::kIdle) {
        census.longest_idle = connection;
      }
      if (census.newest == nullptr || connection->opened_at() > census.newest->opened_at()) {
        census.newest = connection;
      }
    }
  }
  return census;
}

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
