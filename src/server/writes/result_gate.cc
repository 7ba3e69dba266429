#include "src/server/writes/result_gate.h"

#include <algorithm>
#include <cstdint>

#include "client/proto/limits.h"
#include "src/server/net/connection.h"
#include "src/server/rpc/reply_memory.h"
#include "src/server/rpc/request_memory.h"
#include "storage/state/allowance/allowance.h"

namespace quorate::server {
namespace {

// A first allowance is less than this multiple of a large request's size. See DemandOf().
constexpr std::size_t kBoundPerRequestByte = 4;

// A bulk write has no allowance.
std::size_t ResultBoundOf(const WriteScheduler::Start& start) {
  if (start.allowance == 0) return wire::kMaxClientFrameBytes;
  return std::min<std::size_t>(start.allowance * storage::kValueBytesPerUnit,
                               wire::kMaxClientFrameBytes);
}

}  // namespace

bool ResultGate::Admit(PendingRequest& pending, WriteScheduler::Start& start) {
  Client& client = *pending.request.client;
  const std::size_t spare = client.memory->BudgetFor(memory::Budget::kBonusResults);
  if (promised_bytes_ + ResultBoundOf(start) > spare ||
      !AskToPromise(client, ResultBoundOf(start))) {
    scheduler_.WithdrawBonus(start);
  }
  start.budget = static_cast<std::uint32_t>(
      std::min<std::uint64_t>(start.budget, spare / storage::kValueBytesPerUnit));

  const std::size_t bytes = ResultBoundOf(start);
  if (pending.reply.charge.bytes() < bytes) {
    if (AskToPromise(client, bytes) || MustDrainRequests(client, bytes)) {
      Promise(pending, bytes);
    } else if (!Reserve(pending, bytes)) {
      return false;
    }
  }
  pending.EndMemoryWait();
  pending.scheduled->result_bound = ScopedCount(client.result_bounds, bytes);
  return true;
}

void ResultGate::Release(PendingRequest& pending) {
  pending.reply = {};
  pending.scheduled->promise = {};
  pending.scheduled->result_bound = {};
}

// A deferred write has shown that it reads much. Its bound is charged, or reservations would take
// the same room again.
void ResultGate::Promise(PendingRequest& pending, std::size_t bytes) {
  if (pending.scheduled->deferred && bytes > memory::kSmallConnectionBytes) {
    pending.reply.charge = memory::Charge(pending.request.client->memory, bytes);
  } else {
    pending.scheduled->promise = ScopedCount(promised_bytes_, bytes);
  }
}

bool ResultGate::AskToPromise(Client& client, std::size_t bytes) {
  return client.memory->Allows({memory::Purpose::kPromise, bytes, promised_bytes_}) &&
         client.memory->AskForBuffer(client.result_bounds + bytes);
}

// Queued requests may themselves hold the memory, and only their execution frees it.
bool ResultGate::MustDrainRequests(const Client& client, std::size_t bytes) const {
  return client.result_bounds == 0 && bytes <= kBoundPerRequestByte * PendingBytesOf(client) &&
         client.connection->queued_bytes() == 0 &&
         client.memory->Allows({memory::Purpose::kDrainingPromise, bytes, promised_bytes_});
}

bool ResultGate::Reserve(PendingRequest& pending, std::size_t bytes) {
  return pending.memory_wait == nullptr && pending.request.client->result_bounds == 0 &&
         replies_.Reserve(pending, bytes, [this](PendingRequest& /*granted*/) { on_room_(); });
}

}  // namespace quorate::server
