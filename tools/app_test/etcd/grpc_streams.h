// Relays the calls whose stream may serve several watches or leases. A message that is held delays
// only its own watch or lease, as far as the API's order allows.
#pragma once

#include "tools/app_test/etcd/grpc_call.h"

namespace quorate::tools::app_test {

// These return when the call has ended. The first also serves an election's Observe.
void RelayWatches(GrpcCall& call);
void RelayKeepAlives(GrpcCall& call);
// For a call that is not part of etcd's API, such as a health check.
void RelayUnchanged(GrpcCall& call);

}  // namespace quorate::tools::app_test
