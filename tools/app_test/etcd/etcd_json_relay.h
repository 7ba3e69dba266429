// Passes a request to etcd's JSON API through the injector.
#pragma once

#include "client/testing/faults/injector.h"
#include "client/testing/relay/http_relay.h"

namespace quorate::tools::app_test {

// `endpoint` is as in Staleness.
void RelayEtcdJson(testing::internal::HttpExchange& exchange, testing::internal::Injector& injector,
                   int endpoint);

}  // namespace quorate::tools::app_test
