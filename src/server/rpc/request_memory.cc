#include "src/server/rpc/request_memory.h"

#include <string_view>

#include "client/proto/wire.pb.h"
#include "src/server/net/connection.h"
#include "storage/state/access/access_control.h"

namespace quorate::server {
namespace {

constexpr std::size_t kRequestStateBytes = 1 << 10;  // its PendingRequest, Lookup and timers
// A connection may hold this much beyond its user's share: a quarter of the cost of its TLS.
constexpr std::size_t kExcessBytes = 4 << 10;

bool IsEssential(const Request& request, const storage::AccessPolicy* access) {
  if (request.observes_keys) return false;
  const Operation& operation = *request.operation;
  if (operation.kind == Operation::Kind::kSession || operation.kind == Operation::Kind::kOther ||
      operation.command == wire::Command::kKeepLease ||
      operation.command == wire::Command::kTouch) {
    return true;
  }
  return access != nullptr && request.type != wire::FrameType::kWatch &&
         access->IsAdmin(request.client->user);
}

}  // namespace

void ChargeToUser(const Client& client, const storage::AccessPolicy* access) {
  std::string_view user;
  if (access != nullptr) {
    user = access->HasUser(client.user) ? std::string_view(client.user) : memory::kUnknownUser;
  }
  client.memory->SetUser(user);
  client.reserve->SetUser(user);
}

// A gateway's reservations may have taken its user's share, and only its requests can end them. It
// is therefore judged by its own requests. Without a user, it stands for many callers, whom its
// port limits one by one.
bool HasRoomFor(const Client& client, std::size_t bytes) {
  const memory::Account& account = *client.memory;
  if (account.HasRoom(bytes)) return true;
  if (!account.is_gateway()) return false;
  const memory::Pool& pool = account.pool();
  const std::size_t pending = PendingBytesOf(client);
  if (account.has_user() && pending + client.watch_bytes > account.modest_limit()) return false;
  const bool has_few = pending <= memory::Account::kSmallConnectionBytes;
  if (bytes > kSmallGatewayBytes) {
    return has_few && bytes <= pool.Available(account.port(), memory::Pool::kGatewayShare);
  }
  return bytes <= pool.Available(account.port()) ||
         (has_few && client.watch_bytes <= memory::Account::kSmallConnectionBytes);
}

bool MayUseReserve(const Request& request, const storage::AccessPolicy* access) {
  return IsEssential(request, access) && request.client->reserve->HasRoom(RequestBytes(request));
}

// Waiting replies keep the share full for a whole burst. A short request may queue behind them, as
// in a gateway, but leaves the last quarter of the pool to other users. A watch would stay for
// long.
bool MayExceedUserShare(const Request& request) {
  const Client& client = *request.client;
  if (!client.memory->has_user() || request.type == wire::FrameType::kWatch) return false;
  const std::size_t unread = client.connection ? client.connection->queued_bytes() : 0;
  const memory::Pool& pool = client.memory->pool();
  return PendingBytesOf(client) + unread + RequestBytes(request) <= kExcessBytes &&
         pool.AvailableToSmall(memory::Port::kNative) > pool.limit(memory::Port::kNative) / 4;
}

std::size_t RequestBytes(const Request& request) {
  return request.bytes + kRequestStateBytes;
}

std::size_t PendingBytesOf(const Client& client) {
  return client.in_flight_bytes + client.in_flight_requests * kRequestStateBytes;
}

memory::Charge ChargeFor(const Request& request) {
  const Client& client = *request.client;
  return memory::Charge(request.uses_reserve ? client.reserve : client.memory,
                        RequestBytes(request));
}

}  // namespace quorate::server
