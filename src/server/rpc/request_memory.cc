#include "src/server/rpc/request_memory.h"

#include <string_view>

#include "client/proto/wire.pb.h"
#include "src/server/net/connection.h"
#include "storage/state/access/access_control.h"

namespace quorate::server {
namespace {

constexpr std::size_t kRequestStateBytes = 1 << 10;  // its PendingRequest, Lookup and timers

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

bool AskForRoom(const Client& client, std::size_t bytes) {
  return client.memory->AskForBuffer(bytes) ||
         client.memory->Allows(
             {memory::Purpose::kGatewayInput, bytes, PendingBytesOf(client), client.watch_bytes});
}

bool MayUseReserve(const Request& request, const storage::AccessPolicy* access) {
  return IsEssential(request, access) &&
         request.client->reserve->AskForBuffer(RequestBytes(request));
}

// A watch would stay for long.
bool MayExceedUserShare(const Request& request) {
  const Client& client = *request.client;
  if (request.type == wire::FrameType::kWatch) return false;
  const std::size_t unread = client.connection ? client.connection->queued_bytes() : 0;
  return client.memory->Allows(
      {memory::Purpose::kExcessRequest, RequestBytes(request), PendingBytesOf(client) + unread});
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
