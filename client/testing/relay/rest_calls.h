// Passes a request of the HTTP API through the injector.
#pragma once

#include "client/testing/faults/injector.h"
#include "client/testing/relay/http_relay.h"

namespace quorate::testing::internal {

// `endpoint` is as in Staleness.
void RelayRestCall(HttpExchange& exchange, Injector& injector, int endpoint);

}  // namespace quorate::testing::internal
