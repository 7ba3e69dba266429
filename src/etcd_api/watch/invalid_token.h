// Serves a Watch call whose token is invalid. As in etcd, the stream opens and each watch is
// refused, because clients look for the error in the cancel_reason.
#pragma once

#include <memory>

#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api {

// The call ends with `status` when the client stops sending or reading.
std::shared_ptr<Call::Listener> RefuseWatches(ExchangePtr exchange, Status status);

}  // namespace quorate::etcd_api
