// Passes the calls of one HTTP/2 connection to the etcd port through the injector. The relay is a
// server to the client and a client to the node, so a fault affects only its own call. Reading
// order:
//
//   http2_peer.h     one end of a connection
//   grpc_call.h      the steps that all methods share
//   grpc_unary.h     reads and writes
//   grpc_streams.h   watches and keep-alives
#pragma once

#include <string>

#include "client/testing/faults/injector.h"
#include "client/testing/relay/relay.h"

namespace quorate::tools::app_test {

// Returns when the connection has ended. `received` has its first bytes, and `endpoint` is as in
// Staleness.
void RelayGrpc(testing::internal::Link& link, std::string received,
               testing::internal::Injector& injector, int endpoint);

}  // namespace quorate::tools::app_test
