#include "src/server/tracing/gateway_call.h"

#include <algorithm>
#include <string_view>

#include "base/assert.h"
#include "src/server/protocol/errors.h"
#include "src/server/util/stall_meter.h"

namespace quorate::server {
namespace {

const Operation* OperationNamed(std::string_view name) {
  const auto all = Operations();
  const auto found =
      std::ranges::find_if(all, [name](const Operation& one) { return one.name == name; });
  QUORATE_ASSERT(found != all.end(), "a gateway names a native operation");
  return &*found;
}

}  // namespace

// Waits can overlap, or end after the caller has left, so they are cut to the call's duration.
GatewayCall::GatewayCall(const gateway::CallReport& from,
                         std::chrono::system_clock::time_point ended)
    : report(from),
      at(ended),
      operation(OperationNamed(from.operation)),
      took(std::chrono::floor<raft::Duration>(from.ended - from.arrived)) {
  wire::ParseTraceparent(from.traceparent.view(), trace);
  raft::Duration left = took;
  const auto assign = [&](Stage stage, Waits::Clock::duration wait) {
    stages[stage] = std::min(left, std::chrono::floor<raft::Duration>(wait));
    left -= stages[stage];
  };
  assign(Stage::kMemory, from.waits.memory);
  assign(Stage::kGateway, from.waits.queue);
  stages[Stage::kServe] = left;
}

void GatewayCall::AddStall(raft::Duration unread, raft::Duration interrupted) {
  stages.MoveToStall(interrupted);
  stages[Stage::kStall] += unread;
  took += unread;
}

bool GatewayCall::IsSlow(raft::Duration threshold, bool is_default) const {
  if (waited() >= threshold) return true;
  if (is_default) return stages[Stage::kStall] >= Stall::kMinLength;
  return took >= threshold && stages[Stage::kServe] < threshold;
}

bool GatewayCall::FailedWaiting() const {
  return report.outcome != gateway::CallReport::Outcome::kAnswered &&
         waited() > stages[Stage::kServe];
}

wire::Error GatewayCall::error() const {
  if (!FailedWaiting()) return {};
  if (report.outcome == gateway::CallReport::Outcome::kRejected) {
    return MakeError(wire::OVERLOADED, "the call failed after a wait in the gateway");
  }
  return MakeError(wire::DEADLINE,
                   "the deadline passed or the caller left after a wait in the gateway");
}

}  // namespace quorate::server
