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

// One holder's watches may fill more than half of the pool. A few large requests beside them make
// memory scarce for a moment, which is no reason to end them.
bool MustEndWatches(const memory::Pool& pool, const ClientRegistry& clients) {
  if (pool.Available(memory::Port::kNative, memory::Pool::kLargeShare) == 0) return true;
  std::size_t watch_bytes = 0;
  for (const auto& client : clients.all()) watch_bytes += client->watch_bytes;
  return watch_bytes > pool.limit(memory::Port::kNative) / 16 * (memory::Pool::kLargeShare - 1);
}

// Requests in flight end by themselves. Watches and unfinished transfers wait for the client. A
// member's port limits its callers one by one, and closing its connection would fail them all.
bool HoldsIdleMemory(const ClientConnection& client, raft::Time now, bool end_watches) {
  const memory::Account& account = *client.memory;
  if (account.is_gateway()) return false;
  if (client.connection->HasStalled(now)) return account.MustNotStall(account.held());
  return end_watches && client.watch_bytes > account.held() / 2 && account.MustShrink();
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
  const std::size_t enough = pool_.limit(memory::Port::kNative) / 2;
  std::size_t free = pool_.Available(memory::Port::kNative);
  for (const auto& client : idle) {
    if (free >= enough) break;
    free += client->memory->held();
    clients_.Evict(*client, OutOfMemory(*client->memory));
  }
  return true;
}

}  // namespace quorate::server
