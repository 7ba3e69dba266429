#include "src/server/lifecycle/stall_handler.h"

#include <chrono>
#include <string>

#include "src/node/replica.h"
#include "src/server/leader_transfer/handover.h"
#include "src/server/leader_transfer/preferred_leader_monitor.h"
#include "src/server/metrics/metrics.h"
#include "src/server/metrics/metrics_page.h"
#include "src/server/peer/peer_transport.h"
#include "src/server/service/service.h"
#include "src/server/util/logger.h"

namespace quorate::server {

void StallHandler::Tick(const ThreadDelays& delays, raft::Time now) {
  deps_.metrics.threads = delays;
  deps_.preferred_leader.SetStalling(delays.AnyIsSlow());
  const std::string stall = delays.DescribeStall();
  const StalledLeaderPolicy::Decision decision =
      policy_.Decide(PolicyInput(!stall.empty(), now), now);
  deps_.service.SetStall(decision.send_clients_away ? stall : "", now);
  const raft::NodeId target = TransferToFirst(deps_.replica, decision.successors);
  if (target == raft::kNoNode) return;
  deps_.log.Warn("transferring leadership, because this node has stalled",
                 {{"to", target}, {"reason", stall}});
}

StalledLeaderPolicy::Input StallHandler::PolicyInput(bool stalled, raft::Time now) const {
  constexpr std::chrono::seconds kMaxSilence{2};
  const raft::Raft& core = deps_.replica.core();
  StalledLeaderPolicy::Input input{.self = core.id(), .leader = core.leader(), .stalled = stalled};
  for (const auto& [id, link] : deps_.transport.prober().links()) {
    const bool heard = link.last_ping && now - *link.last_ping < kMaxSilence;
    if (!heard || !core.configuration().IsVoter(id)) continue;
    input.others[id] = {.fitness = link.placement.fitness,
                        .priority = link.placement.priority,
                        .keeps_up = core.role() == raft::Role::kLeader && core.KeepsUp(now, id)};
  }
  return input;
}

std::optional<HttpReply> ReplyForStalledLoop(const ThreadDelays& delays, std::string_view path) {
  if (!delays.IsStalled(kLoopThread)) return std::nullopt;
  if (path == "/metrics") {
    return HttpReply{200, "text/plain; version=0.0.4; charset=utf-8", FormatStallMetrics(delays)};
  }
  return HttpReply{.status = 503, .body = delays.DescribeStall() + "\n"};
}

}  // namespace quorate::server
