// Passes the calls of one gRPC connection to the etcd port through the injector.
#pragma once

#include <functional>
#include <string>

#include "client/testing/faults/injector.h"
#include "client/testing/relay/relay.h"

namespace quorate::tools::app_test {

// Returns when the connection has ended. `received` has its first bytes, and `endpoint` is as in
// Staleness. `on_call` runs before each read or write of keys.
void RelayGrpc(testing::internal::Link& link, std::string received,
               testing::internal::Injector& injector, int endpoint,
               const std::function<void()>& on_call);

}  // namespace quorate::tools::app_test
