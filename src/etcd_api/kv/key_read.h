// A Range of one key in the current state, which needs only one read.
#pragma once

#include "src/etcd_api/kv/query.h"
#include "src/etcd_api/kv/read_level.h"
#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api::kv {

// If the caller has no room for the record, the read waits for memory and starts again.
void ReadKey(const ExchangePtr& exchange, Query query, const Freshness& freshness);

}  // namespace quorate::etcd_api::kv
