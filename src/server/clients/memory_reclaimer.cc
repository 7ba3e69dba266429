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
// A healthy client transfers a frame, or reads its replies, within this time.
constexpr raft::Duration kMaxScarceTransfer{1'000'000};

// Requests in flight end by themselves. Watches and unfinished transfers wait for the client. The
// watches of a gateway belong to many callers, whom its port limits.
bool HoldsIdleMemory(const ClientConnection& client, raft::Time now) {
  const auto transferring = client.connection->transferring_since();
  if (transferring && now - *transferring > kMaxScarceTransfer) return true;
  return !client.is_gateway && client.watch_bytes > client.memory->held() / 2;
}

}  // namespace

bool MemoryReclaimer::Reclaim() {
  const raft::Time now = BootTime();
  if (now < next_attempt_) return false;
  next_attempt_ = now + kReclaimInterval;
  std::vector<std::shared_ptr<ClientConnection>> idle;
  for (const auto& client : clients_.all()) {
    if (client->memory->MustShrink() && HoldsIdleMemory(*client, now)) idle.push_back(client);
  }
  std::ranges::sort(idle, std::greater(),
                    [](const auto& client) { return client->memory->held(); });
  const std::size_t enough = pool_.limit(memory::Port::kNative) / 8 * 3;
  std::size_t free = pool_.Available(memory::Port::kNative);
  for (const auto& client : idle) {
    if (free >= enough) break;
    free += client->memory->held();
    clients_.Evict(*client, OutOfMemory(*client->memory));
  }
  return true;
}

}  // namespace quorate::server
