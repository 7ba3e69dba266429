// The Watch method of gRPC's health service, which sends the status and then each change of it.
#pragma once

#include <functional>
#include <memory>

#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api {

using ServingCheck = std::function<void(std::function<void(bool serving)>)>;

std::shared_ptr<Call::Listener> StartHealthWatch(ExchangePtr exchange, ServingCheck check);

}  // namespace quorate::etcd_api
