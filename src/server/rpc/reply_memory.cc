#include "src/server/rpc/reply_memory.h"

#include <memory>
#include <optional>
#include <utility>

#include "src/server/net/connection.h"
#include "src/server/rpc/responder.h"
#include "src/server/util/clock.h"

namespace quorate::server {
namespace {

// The limit on a connection's backlog unless Purpose::kDeepBacklog is granted. The kernel's buffer
// keeps the link busy, and a slow reader would take long to give a deeper backlog back.
constexpr std::size_t kShortBacklogBytes = 256 << 10;

// The replies that the client has not read, and those for which memory is reserved.
std::size_t ReplyBacklogOf(const Client& client) {
  return client.reserved_reply_bytes + (client.connection ? client.connection->queued_bytes() : 0);
}

bool IsSmallReply(const Client& client, std::size_t bytes) {
  return bytes <=
         (client.memory->is_gateway() ? memory::kSmallGatewayBytes : ReplyMemory::kSmallBytes);
}

bool BacklogAllows(const Client& client, std::size_t bytes, std::size_t limit) {
  const std::size_t backlog = ReplyBacklogOf(client);
  // Large replies may have filled the limit, which must not stop the small ones.
  if (IsSmallReply(client, bytes)) return backlog <= 2 * limit;
  return backlog <= limit &&
         (backlog <= kShortBacklogBytes || client.memory->Allows({memory::Purpose::kDeepBacklog}));
}

// A gateway reserves memory before it asks, perhaps all that its user may have, and frees it only
// after the reply. It therefore always gets small replies, and large ones one at a time.
bool GatewayHasRoom(const Client& client, std::size_t bytes) {
  return bytes <= memory::kSmallGatewayBytes ||
         ReplyBacklogOf(client) <= memory::kSmallGatewayBytes || client.memory->AskForBuffer(bytes);
}

bool IsSoleAdministrativeReply(const Request& request, std::size_t bytes) {
  const bool administrative = request.operation->kind == Operation::Kind::kOther ||
                              (request.uses_reserve && bytes <= ReplyMemory::kSmallBytes);
  const Client& client = *request.client;
  return administrative && ReplyBacklogOf(client) == 0 && client.reserve->AskForBuffer(bytes) &&
         client.memory->Allows({memory::Purpose::kOperatorReply, bytes});
}

void KeepForReply(PendingRequest& pending, memory::Charge charge, std::size_t bytes) {
  charge.Resize(bytes);
  pending.reply = {std::move(charge),
                   ScopedCount(pending.request.client->reserved_reply_bytes, bytes)};
}

}  // namespace

bool ReplyMemory::FitsAfterFlush(const Request& request, std::size_t bytes) {
  if (Fits(request, bytes)) return true;
  Connection* const connection = request.client->connection.get();
  if (connection == nullptr || connection->queued_bytes() == 0) return false;
  connection->FlushNow();
  return Fits(request, bytes);
}

bool ReplyMemory::Fits(const Request& request, std::size_t bytes) {
  const Client& client = *request.client;
  memory::Account& account = *client.memory;
  const bool small = IsSmallReply(client, bytes);
  const bool queues = !small && request.operation->kind != Operation::Kind::kOther;
  if (queues && account.has_waiters()) return false;
  if (!BacklogAllows(client, bytes, deps_.limits.max_output_bytes)) return false;
  if (account.is_gateway()) return GatewayHasRoom(client, bytes);
  return (small ? account.AskForBuffer(bytes) : memory::Charge(client.memory).TryReserve(bytes)) ||
         IsSoleAdministrativeReply(request, bytes);
}

// A backlog that shrinks releases memory, so the condition needs no wake-up of its own.
memory::Need ReplyMemory::NeedOf(const PendingRequest& pending, std::size_t bytes) const {
  const std::shared_ptr<Client>& client = pending.request.client;
  const bool gateway = client->memory->is_gateway();
  return {.account = client->memory,
          .bytes = gateway ? 0 : bytes,
          .deadline = std::chrono::steady_clock::time_point::max(),  // the tracker enforces it
          .kept_bytes = gateway ? 0 : pending.memory.bytes(),
          .is_ready = [client, gateway, bytes, limit = deps_.limits.max_output_bytes] {
            return BacklogAllows(*client, bytes, limit) &&
                   (!gateway || GatewayHasRoom(*client, bytes));
          }};
}

bool ReplyMemory::Reserve(PendingRequest& pending, std::size_t bytes,
                          std::function<void(PendingRequest&)> resume) {
  pending.reply = {};
  if (AskForRoom(pending.request, bytes)) {
    KeepForReply(pending, memory::Charge(pending.request.client->memory), bytes);
    return true;
  }
  auto done = [this, ticket = pending.ticket, bytes,
               resume = std::move(resume)](std::optional<memory::Charge> charge) {
    PendingRequest& waiter = *deps_.requests.Find(ticket);  // its release would cancel the wait
    waiter.EndMemoryWait();
    if (!charge) {
      deps_.responder.RejectForMemory(waiter.request);
      return deps_.requests.Release(ticket);
    }
    KeepForReply(waiter, *std::move(charge), bytes);
    resume(waiter);
  };
  pending.memory_wait = std::make_unique<ReplyWait>(
      memory::Acquire(deps_.loop, NeedOf(pending, bytes), std::move(done)), BootTime());
  return false;
}

void ReplyMemory::Sweep() {
  deps_.requests.ForEach([this](const PendingRequest& pending) {
    if (pending.memory_wait != nullptr && pending.request.client->connection == nullptr) {
      deps_.requests.Release(pending.ticket);
    }
  });
}

}  // namespace quorate::server
