// Passes a request of the HTTP API through the injector.
#pragma once

#include "client/testing/faults/injector.h"
#include "client/testing/relay/http_relay.h"

namespace quorate::testing::internal {

// Sets the headers that a lagging follower would send with the same state. `follower` tells
// those of one node apart.
void ImitateFollower(const PastState& state, HttpMessage& response, int follower = 0);

// `endpoint` is as in Staleness.
void RelayRestCall(HttpExchange& exchange, Injector& injector, int endpoint);

}  // namespace quorate::testing::internal
