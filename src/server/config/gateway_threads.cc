#include "src/server/config/gateway_threads.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>

#include "src/server/config/memory_limit.h"
#include "src/server/config/options.h"
#include "src/server/util/logger.h"

namespace quorate::server {
namespace {

// With more, the event loop is the limit.
constexpr std::size_t kMaxDefaultGatewayThreads = 4;
// The event loop, the log and the database need the other half of the cores.
constexpr std::size_t kCoresPerGatewayThread = 2;

// What a node must have for each thread, because each has its own clients for every user.
struct ThreadCost {
  std::uint64_t client_bytes;
  std::size_t connections;
};
// Enough for a few users, and for the node's other clients.
constexpr ThreadCost kLeastThreadCost{20 << 20, 256};
// Enough for about a hundred users. Further ones get a new client for each request, which costs far
// more than a thread gains.
constexpr ThreadCost kDefaultThreadCost{256 << 20, 1'024};

}  // namespace

std::size_t UsableCores() {
  auto cores = static_cast<std::uint64_t>(std::max(::sysconf(_SC_NPROCESSORS_ONLN), 1L));
  cpu_set_t allowed;
  if (::sched_getaffinity(0, sizeof allowed, &allowed) == 0) {
    cores = std::min(cores, static_cast<std::uint64_t>(CPU_COUNT(&allowed)));
  }
  return std::min(cores, GroupCpuLimit(kGroupRoot, OwnGroups()));
}

std::size_t ChooseGatewayThreads(const ServerOptions& options, std::size_t cores,
                                 const Logger& log) {
  const std::size_t wanted = options.gateway_threads.value_or(
      std::clamp<std::size_t>(cores / kCoresPerGatewayThread, 1, kMaxDefaultGatewayThreads));
  const ThreadCost cost = options.gateway_threads ? kLeastThreadCost : kDefaultThreadCost;
  const std::size_t affordable =
      std::min<std::size_t>(options.memory.clients / cost.client_bytes,
                            options.service.max_connections / cost.connections);
  const std::size_t taken = std::clamp<std::size_t>(affordable, 1, wanted);
  if (taken < wanted && options.gateway_threads) {
    log.Info("gateway threads reduced below --gateway-threads by --memory or --max-connections",
             {{"gateway_threads", wanted}, {"taken", taken}});
  }
  return taken;
}

}  // namespace quorate::server
