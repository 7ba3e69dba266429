// RangeStream: sends a range at one revision in chunks, each of which is one page of a scan. It
// reads the next page only when the client has room for it, and holds nothing at the node
// meanwhile.
#pragma once

#include <memory>

#include "src/etcd_api/kv/view.h"
#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api::kv {

std::shared_ptr<Call::Listener> StartRangeStream(ExchangePtr exchange, ListsPtr lists);

}  // namespace quorate::etcd_api::kv
