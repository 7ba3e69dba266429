// Relays a call that has one request, and whose response ends by itself.
#pragma once

#include <future>
#include <optional>

#include "tools/app_test/etcd/grpc_call.h"

namespace quorate::tools::app_test {

// Each call has its own thread. The threads take turns, so that calls without a fault reach the
// injector and the node in the order of their streams, and a run can be repeated.
struct Turn {
  std::future<void> previous;             // not valid for a connection's first call
  std::optional<std::promise<void>> own;  // its destruction lets the next call proceed

  void Await() const;
  void End() { own.reset(); }
};

// Returns when the call has ended.
void RelayUnary(GrpcCall& call, Turn& turn);

}  // namespace quorate::tools::app_test
