// The LeaseKeepAlive stream.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>

#include "client/common/mutex.h"
#include "src/etcd_api/rpc/call.h"
#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api::lease_service {

// The memory for all keep-alives in flight. A user, or without one a connection, may have as much
// as it leaves free. Its streams read further requests as earlier ones complete.
inline constexpr std::size_t kKeepAliveMemoryBytes = 32 << 20;

// The keep-alives in flight on all threads of the port.
struct KeepAliveCounts {
  Mutex mutex;
  std::size_t total QUORATE_GUARDED_BY(mutex) = 0;
  std::map<std::string, std::size_t> by_user QUORATE_GUARDED_BY(mutex);
};

std::shared_ptr<Call::Listener> StartKeepAlive(ExchangePtr exchange,
                                               std::shared_ptr<KeepAliveCounts> counts);

}  // namespace quorate::etcd_api::lease_service
