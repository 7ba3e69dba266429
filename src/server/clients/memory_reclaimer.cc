#include "src/server/clients/memory_reclaimer.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <vector>

#include "src/server/clients/client_registry.h"
#include "src/server/protocol/errors.h"
#include "src/server/util/clock.h"

namespace quorate::server {
namespace {

constexpr raft::Duration kReclaimInterval{100'000};

bool MustEndWatches(const memory::Pool& pool, const ClientRegistry& clients) {
  std::size_t watch_bytes = 0;
  for (const auto& client : clients.all()) watch_bytes += client->watch_bytes;
  const memory::Claim claim{memory::Purpose::kAllWatches, watch_bytes};
  return !memory::Decide(pool.State(memory::Port::kNative), {}, claim).granted;
}

// Requests in flight end by themselves. Watches and unfinished transfers wait for the client. A
// member's port limits its callers one by one, and closing its connection would fail them all.
bool HoldsIdleMemory(const ClientConnection& client, raft::Time now, bool end_watches) {
  const memory::Account& account = *client.memory;
  if (account.is_gateway()) return false;
  if (client.connection->HasStalled(now)) {
    return !account.Allows({memory::Purpose::kStalledTransfer, account.held()});
  }
  return end_watches && client.watch_bytes > account.held() / 2 &&
         !account.Allows({memory::Purpose::kHolding});
}

}  // namespace

bool MemoryReclaimer::Reclaim() {
  const raft::Time now = BootTime();
  if (now < next_attempt_) return false;
  next_attempt_ = now + kReclaimInterval;
  std::vector<std::shared_ptr<ClientConnection>> idle;
  const bool end_watches = MustEndWatches(pool_, clients_);
  for (const auto& client : clients_.all()) {
    client->connection->ObserveReader(now);
    if (HoldsIdleMemory(*client, now, end_watches)) idle.push_back(client);
  }
  std::ranges::sort(idle, std::greater(),
                    [](const auto& client) { return client->memory->held(); });
  std::size_t missing =
      memory::BudgetFor(pool_.State(memory::Port::kNative), memory::Budget::kReclaim);
  for (const auto& client : idle) {
    if (missing == 0) break;
    missing -= std::min(missing, client->memory->held());
    clients_.Evict(*client, OutOfMemory(*client->memory));
  }
  return true;
}

}  // namespace quorate::server
