// The revision for a response about an unknown lease, which the native error does not carry.
#pragma once

#include <cstdint>
#include <functional>

#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api::lease_service {

// Reads a revision at the level of the call, which is strong by default, so that the lease has
// ended by then. It is 0 if the read fails.
void ReadRevision(const ExchangePtr& exchange, std::function<void(std::uint64_t)> done);

}  // namespace quorate::etcd_api::lease_service
