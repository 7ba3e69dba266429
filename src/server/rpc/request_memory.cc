#include "src/server/rpc/request_memory.h"

#include <string_view>

#include "client/proto/wire.pb.h"
#include "storage/state/access/access_control.h"

namespace quorate::server {
namespace {

constexpr std::size_t kRequestStateBytes = 1 << 10;  // its PendingRequest, Lookup and timers
constexpr std::size_t kSmallGatewayBytes = 64 << 10;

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

// Without a user, a gateway's connection stands for many callers, whom its port limits one by one.
// One caller's large requests must not cause the rejection of another's small ones.
bool HasRoomFor(const Client& client, std::size_t bytes) {
  const memory::Account& account = *client.memory;
  if (account.HasRoom(bytes)) return true;
  return account.is_gateway() && !account.has_user() && bytes <= kSmallGatewayBytes &&
         bytes <= account.pool().Available(account.port());
}

bool MayUseReserve(const Request& request, const storage::AccessPolicy* access) {
  return IsEssential(request, access) && request.client->reserve->HasRoom(RequestBytes(request));
}

std::size_t RequestBytes(const Request& request) {
  return request.bytes + kRequestStateBytes;
}

memory::Charge ChargeFor(const Request& request) {
  const Client& client = *request.client;
  return memory::Charge(request.uses_reserve ? client.reserve : client.memory,
                        RequestBytes(request));
}

}  // namespace quorate::server
