#include "src/server/leader_transfer/handover.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>
#include <variant>

#include "src/node/replica.h"
#include "src/server/leader_transfer/successor_ranking.h"
#include "src/server/peer/peer_transport.h"

namespace quorate::server {
namespace {

// A voter whose reply to a heartbeat is this late may be paused, which it cannot report. The time
// allows one retransmission, and leaves most of a shutdown's second for another voter.
constexpr std::chrono::milliseconds kMaxSuccessorSilence{300};
// With this much time left, any voter that can take over is better than an election timeout.
constexpr std::chrono::milliseconds kLastAttemptTime{300};

}  // namespace

raft::NodeId TransferToFirst(Replica& replica, const std::vector<raft::NodeId>& successors) {
  for (const raft::NodeId id : successors) {
    if (std::holds_alternative<raft::NodeId>(replica.TransferLeadership(id))) return id;
  }
  return raft::kNoNode;
}

std::vector<raft::NodeId> Handover::Successors(raft::Time now) const {
  const raft::Raft& core = replica_.core();
  std::vector<SuccessorCandidate> candidates;
  for (const auto& [id, progress] : core.progress()) {
    if (!core.configuration().IsVoter(id) || !transport_.Connected(id)) continue;
    if (progress.state_needed_from != 0) continue;
    const Placement& placement = transport_.prober().PlacementOf(id);
    const bool promising = core.KeepsUp(now, id) && IsPresent(id, now) && !asked_.contains(id);
    // Among voters that lag, the one with the longest log can take over soonest.
    candidates.push_back({.id = id,
                          .fitness = placement.fitness,
                          .promising = promising,
                          .priority = promising ? placement.priority : 0,
                          .merit = static_cast<std::int64_t>(progress.match)});
  }
  return RankSuccessors(std::move(candidates), Urgency::kLeaving);
}

bool Handover::Advance(raft::Time now, raft::Time deadline) {
  if (now > deadline) return false;
  const raft::Raft& core = replica_.core();
  // A candidate that left would waste the votes that it has collected. The former leader's vote
  // breaks the tie if two voters were told to campaign.
  if (core.role() != raft::Role::kLeader) {
    return core.role() == raft::Role::kCandidate || core.HandingOver(now);
  }
  const std::vector<raft::NodeId> successors = Successors(now);
  if (successors.empty()) return false;
  const raft::NodeId target = core.transfer_to();
  if (target == raft::kNoNode) {
    asked_.insert(TransferToFirst(replica_, successors));
    return true;
  }
  // The core waits a whole election timeout for a target that has gone, and accepts no other.
  const auto is_ready = [&](raft::NodeId id) {
    return IsPresent(id, now) && core.progress().at(id).match == core.log().last();
  };
  const auto ready = std::ranges::find_if(successors, is_ready);
  if (is_ready(target) || ready == successors.end()) return true;
  const bool replaces_absent = ready == successors.begin() && !IsPresent(target, now);
  if (replaces_absent || deadline - now <= kLastAttemptTime) replica_.GiveWay(*ready);
  return true;
}

bool Handover::IsPresent(raft::NodeId id, raft::Time now) const {
  const raft::Raft& core = replica_.core();
  const auto progress = core.progress().find(id);
  return progress != core.progress().end() && transport_.Connected(id) &&
         now - progress->second.last_heard < core.options().heartbeat + kMaxSuccessorSilence &&
         transport_.prober().PlacementOf(id).fitness != Fitness::kShuttingDown;
}

}  // namespace quorate::server
