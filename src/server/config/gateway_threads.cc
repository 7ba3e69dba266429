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
// Each thread has its own clients for each user, with their own connections to every member. They
// must leave a small node room for its other clients.
constexpr std::uint64_t kClientBytesPerGatewayThread = 20 << 20;
constexpr std::size_t kConnectionsPerGatewayThread = 256;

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
  const std::size_t affordable =
      std::min<std::size_t>(options.memory.clients / kClientBytesPerGatewayThread,
                            options.service.max_connections / kConnectionsPerGatewayThread);
  const std::size_t taken = std::clamp<std::size_t>(affordable, 1, wanted);
  if (taken < wanted && options.gateway_threads) {
    log.Info("gateway threads reduced below --gateway-threads by --memory or --max-connections",
             {{"gateway_threads", wanted}, {"taken", taken}});
  }
  return taken;
}

}  // namespace quorate::server
