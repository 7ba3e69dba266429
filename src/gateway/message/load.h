// The resources that the clients of the HTTP or etcd port use, and the limits on them. Each thread
// of the port has a copy, in which the server and the API count. /metrics reports the sum.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "src/gateway/message/call_inbox.h"
#include "src/gateway/message/login_log.h"
#include "src/gateway/message/port_count.h"
#include "src/gateway/message/shared_objects.h"
#include "src/memory/account.h"
#include "src/memory/pool.h"

namespace quorate::gateway {
class NodeReaders;
}

namespace quorate {

struct HttpLoad {
  enum class Limit : std::uint8_t { kConnections, kRequests, kStreams, kMemory };
  static constexpr std::array kLimitNames = {"connections", "requests", "streams", "memory"};

  void CountRejection(Limit limit, std::size_t count = 1) {
    rejections[static_cast<std::size_t>(limit)] += count;
  }
  std::shared_ptr<memory::Account> NewAccount() const {
    return std::make_shared<memory::Account>(pools.clients, port);
  }
  // For keep-alives, health checks and administration, if their connection's account has no room.
  std::shared_ptr<memory::Account> NewReserveAccount() const {
    return std::make_shared<memory::Account>(pools.reserve, port);
  }

  memory::Pools pools{};
  memory::Port port = memory::Port::kHttp;
  gateway::CallInbox* call_inbox = nullptr;
  gateway::NodeReaders* readers = nullptr;
  gateway::LoginLog log_failed_login{};
  std::shared_ptr<gateway::SharedObjects> shared = std::make_shared<gateway::SharedObjects>();
  std::size_t max_streams = 0;
  std::size_t stream_limit = 0;  // `max_streams`, or fewer if the memory is too small for them
  // Limits the clients that ClientPool keeps, and separately the WatchHubs. Each of them has its
  // own connections to the nodes.
  std::size_t max_clients = 0;

  std::size_t connections = 0;
  gateway::PortCount requests{};  // in flight, without event streams
  gateway::PortCount streams{};
  gateway::PortCount watch_hubs{};
  // These two are only for metrics. The accounts limit the memory.
  std::size_t body_bytes = 0;   // of requests and replies, without events
  std::size_t event_bytes = 0;  // an event that several streams share counts once

  std::array<std::uint64_t, kLimitNames.size()> rejections{};
  std::uint64_t stalled_streams = 0;  // closed because their readers had stopped reading
};

}  // namespace quorate
