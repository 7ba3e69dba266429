// The LeaseKeepAlive stream.
#pragma once

#include <cstddef>
#include <memory>

#include "src/etcd_api/rpc/call.h"
#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api::lease_service {

// A connection renews this many leases at once, or one for each of its streams. It reads further
// requests as those complete.
inline constexpr std::size_t kMaxKeepAlivesInFlight = 256;

std::shared_ptr<Call::Listener> StartKeepAlive(ExchangePtr exchange);

}  // namespace quorate::etcd_api::lease_service
