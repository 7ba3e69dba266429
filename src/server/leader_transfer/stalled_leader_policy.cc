#include "src/server/leader_transfer/stalled_leader_policy.h"

#include <algorithm>
#include <utility>

#include "src/server/leader_transfer/successor_ranking.h"

namespace quorate::server {

StalledLeaderPolicy::Decision StalledLeaderPolicy::Decide(const Input& input, raft::Time now) {
  Observe(input, now);
  if (!input.stalled) return {};
  if (input.leader != input.self) {
    const auto healthy = [&](const auto& voter) { return IsHealthy(voter.first, now); };
    return {.send_clients_away = std::ranges::any_of(input.others, healthy)};
  }
  std::vector<raft::NodeId> successors = ChooseSuccessors(input, now);
  if (!successors.empty()) next_attempt_ = now + kRetryInterval;
  return {.successors = std::move(successors)};
}

// A voter that keeps up has a working disk, even if its report leaves that open. Only a leader
// knows who does.
void StalledLeaderPolicy::Observe(const Input& input, raft::Time now) {
  std::map<raft::NodeId, raft::Time> healthy;
  for (const auto& [id, voter] : input.others) {
    const bool works = voter.keeps_up ? MaySucceed(voter.fitness, Urgency::kStalled)
                                      : ServesClients(voter.fitness);
    if (works) healthy[id] = healthy_since_.try_emplace(id, now).first->second;
  }
  healthy_since_.swap(healthy);
  if (input.leader == input.self) {
    leads_since_ = leads_since_.value_or(now);
    return;
  }
  leads_since_.reset();
  if (input.leader != raft::kNoNode) predecessor_ = input.leader;
}

bool StalledLeaderPolicy::IsHealthy(raft::NodeId id, raft::Time now) const {
  const auto since = healthy_since_.find(id);
  return since != healthy_since_.end() && now - since->second >= kMinHealthyTime;
}

std::vector<raft::NodeId> StalledLeaderPolicy::ChooseSuccessors(const Input& input,
                                                                raft::Time now) const {
  const auto predecessor = input.others.find(predecessor_);
  const bool common_cause = predecessor != input.others.end() &&
                            predecessor->second.fitness == Fitness::kDiskStalled &&
                            now - leads_since_.value_or(now) < kWaitForCommonCause;
  if (common_cause || now < next_attempt_) return {};
  std::vector<SuccessorCandidate> candidates;
  for (const auto& [id, voter] : input.others) {
    if (!voter.keeps_up || !IsHealthy(id, now)) continue;
    candidates.push_back({.id = id, .fitness = voter.fitness, .priority = voter.priority});
  }
  return RankSuccessors(std::move(candidates), Urgency::kStalled);
}

}  // namespace quorate::server
