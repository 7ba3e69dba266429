// Passes the calls of one native connection through the injector.
#pragma once

#include "client/testing/faults/injector.h"
#include "client/testing/relay/relay.h"

namespace quorate::testing::internal {

// Returns when the connection has ended. `endpoint` is as in Staleness.
void RelayNative(Link& link, Injector& injector, int endpoint);

}  // namespace quorate::testing::internal
