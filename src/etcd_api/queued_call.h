// Holds back a call with one request until the request has its memory and its turn.
#pragma once

#include <memory>

#include "src/etcd_api/rpc/call.h"
#include "src/etcd_api/rpc/exchange.h"
#include "src/etcd_api/rpc/method_table.h"
#include "src/gateway/sharing/lanes.h"

namespace quorate::etcd_api {

// Returns the call's listener. `method` and `lanes` must exist as long as requests arrive.
std::shared_ptr<Call::Listener> StartInTurn(const Method& method,
                                            std::shared_ptr<Exchange> exchange,
                                            const gateway::Lanes& lanes);

}  // namespace quorate::etcd_api
