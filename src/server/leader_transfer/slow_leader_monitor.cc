#include "src/server/leader_transfer/slow_leader_monitor.h"

#include "src/node/replica.h"
#include "src/server/leader_transfer/handover.h"
#include "src/server/peer/peer_transport.h"
#include "src/server/util/logger.h"

namespace quorate::server {
namespace {

constexpr raft::Duration kMaxCandidateSilence{1'000'000};

}  // namespace

bool SlowLeaderMonitor::Sweep(raft::Time now) {
  const raft::Raft& core = replica_.core();
  std::vector<raft::NodeId> others;
  for (const raft::Member& member : core.configuration().members) {
    const bool other_voter = member.id != core.id() && core.configuration().IsVoter(member.id);
    if (other_voter) others.push_back(member.id);
  }
  NodeLatency latency{.sync = syncs_.Median(now), .commit = {}};
  if (core.configuration().IsVoter(core.id())) {
    latency.commit = EstimatedCommitLatency(latency.sync, others, transport_.prober());
  }
  transport_.SetLatency(latency);
  const LeaderTransferPolicy::Input input = PolicyInput(others, now);
  would_lead_slowly_ = transfer_enabled_ && !LeaderTransferPolicy::FasterCandidates(input).empty();
  return transfer_enabled_ && MaybeTransferLeadership(input, now);
}

LeaderTransferPolicy::Input SlowLeaderMonitor::PolicyInput(
    const std::vector<raft::NodeId>& other_voters, raft::Time now) const {
  const raft::Raft& core = replica_.core();
  const bool leads = core.role() == raft::Role::kLeader;
  LeaderTransferPolicy::Input input{
      .leader_term = leads ? core.term() : 0,
      .commit_latency = transport_.latency().commit,
      .last_sync = syncs_.last_sync(),
      .candidates = {},
      .priority = transport_.placement().priority,
      .distance = DistanceToMajority(other_voters, transport_.prober())};
  for (const auto& [id, link] : transport_.prober().links()) {
    // Only a leader knows which voters keep up.
    const bool ready = core.configuration().IsVoter(id) && (!leads || core.KeepsUp(now, id)) &&
                       link.last_heard && now - *link.last_heard < kMaxCandidateSilence;
    if (!ready || !link.reported.commit) continue;
    input.candidates[id] = *link.reported.commit;
    input.priorities[id] = link.placement.priority;
    input.fitness[id] = link.placement.fitness;
  }
  return input;
}

bool SlowLeaderMonitor::MaybeTransferLeadership(const LeaderTransferPolicy::Input& input,
                                                raft::Time now) {
  const raft::NodeId target = TransferToFirst(replica_, policy_.ChooseTargets(input, now));
  if (target == raft::kNoNode) return false;  // retried in a second
  policy_.OnTransferStarted(now);
  const auto millis = [](std::optional<raft::Duration> time) {
    return time ? static_cast<double>(time->count()) / 1000 : 0;
  };
  log_.Warn(
      "transferring leadership to a faster voter, because this node leads slowly "
      "(--hand-over-when-slow)",
      {{"to", target},
       {"write_ms", millis(input.commit_latency)},
       {"there_ms", millis(input.candidates.at(target))},
       {"own_sync_ms", millis(transport_.latency().sync)},
       {"not_again_for_s", policy_.cooldown().count() / 1'000'000}});
  return true;
}

}  // namespace quorate::server
