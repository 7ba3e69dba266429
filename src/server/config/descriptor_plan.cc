#include "src/server/config/descriptor_plan.h"

#include <sys/resource.h>

#include <algorithm>

#include "src/server/config/options.h"
#include "src/server/util/logger.h"

namespace quorate::server {
namespace {

constexpr std::size_t kDescriptorsForFilesAndPeers = 1024;

// The etcd port may have a third of the sockets. If clients and event streams do not both fit, each
// may have half of the rest.
void FitConnections(std::size_t sockets, std::size_t descriptors, ServerOptions& options,
                    const Logger& log) {
  if (options.etcd.enabled()) {
    std::size_t& etcd = options.etcd.max_connections;
    if (etcd > sockets / 3) {
      log.Info(
          "etcd connection limit reduced below --max-etcd-connections by the open file limit",
          {{"max_etcd_connections", etcd}, {"taken", sockets / 3}, {"open_files", descriptors}});
      etcd = sockets / 3;
    }
    sockets -= etcd;
  }
  std::size_t& clients = options.service.max_connections;
  const std::size_t streams = sockets - std::min(clients, sockets / 2);
  if (options.max_http_streams > streams) {
    log.Info("event stream limit reduced below --max-http-streams by the open file limit",
             {{"max_http_streams", options.max_http_streams},
              {"taken", streams},
              {"open_files", descriptors}});
    options.max_http_streams = streams;
  }
  sockets -= options.max_http_streams;
  if (clients <= sockets) return;
  log.Warn(
      "connection limit reduced below --max-connections: raise the open file limit (ulimit -Hn, "
      "LimitNOFILE=)",
      {{"max_connections", clients}, {"taken", sockets}, {"open_files", descriptors}});
  clients = sockets;
}

}  // namespace

std::size_t RaiseFileLimit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return kDescriptorsForFilesAndPeers;
  const rlimit raised{limit.rlim_max, limit.rlim_max};
  return setrlimit(RLIMIT_NOFILE, &raised) == 0 ? raised.rlim_cur : limit.rlim_cur;
}

void FitToFileLimit(std::size_t descriptors, ServerOptions& options, const Logger& log) {
  const std::size_t reserved = std::min(kDescriptorsForFilesAndPeers, descriptors / 2);
  const std::size_t sockets = descriptors - reserved;
  options.http_spare_connections = std::min(options.http_spare_connections, sockets / 3);
  FitConnections(sockets - options.http_spare_connections, descriptors, options, log);
  // The limits above omit sockets that are closing, and those that the gateways open.
  options.client_descriptors = sockets + reserved / 16;
  options.http_descriptors = sockets + reserved / 8;
  // Borrowing ends before the HTTP port considers descriptors scarce (Listener::IsNearLimit).
  options.table_descriptors = {.guaranteed = reserved / 8 * 3,
                               .borrow_below = options.client_descriptors / 4 * 3};
}

}  // namespace quorate::server
