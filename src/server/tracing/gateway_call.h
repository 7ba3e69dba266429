// The stages of a call on the HTTP or etcd port. Its native requests have their own stages, at the
// nodes that serve them.
#pragma once

#include <chrono>

#include "client/proto/trace_context.h"
#include "client/proto/wire.pb.h"
#include "raft/types.h"
#include "src/gateway/message/call_inbox.h"
#include "src/server/protocol/operations.h"
#include "src/server/protocol/stages.h"

namespace quorate::server {

struct GatewayCall {
  // `ended` is the time of day at which the call ended.
  GatewayCall(const gateway::CallReport& from, std::chrono::system_clock::time_point ended);

  // Counts the time for which the node stood still: `unread` before the call was read, and
  // `interrupted` afterwards.
  void AddStall(raft::Duration unread, raft::Duration interrupted);

  raft::Duration waited() const { return took - stages[Stage::kServe]; }
  // A call that is slow only while it is served is counted by its native requests, which know the
  // cause. The default threshold describes those, so only the waits are compared with it.
  bool IsSlow(raft::Duration threshold, bool is_default) const;
  // For the same reason, a failure counts only if the call spent most of its time waiting.
  bool FailedWaiting() const;
  // Has the code OK unless FailedWaiting().
  wire::Error error() const;

  gateway::CallReport report;
  std::chrono::system_clock::time_point at;
  const Operation* operation;
  raft::Duration took;
  wire::TraceContext trace;  // empty if it belongs to no trace
  Stages stages;             // kStall, kGateway, kMemory and kServe
};

}  // namespace quorate::server
