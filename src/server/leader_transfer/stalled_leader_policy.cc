#include "src/server/leader_transfer/stalled_leader_policy.h"

#include <algorithm>

namespace quorate::server {

StalledLeaderPolicy::Decision StalledLeaderPolicy::Decide(const Input& input, raft::Time now) {
  Observe(input, now);
  if (!input.stalled) return {};
  if (input.leader != input.self) {
    const auto healthy = [&](const auto& voter) { return IsHealthy(voter.first, now); };
    return {.send_clients_away = std::ranges::any_of(input.others, healthy)};
  }
  const raft::NodeId successor = ChooseSuccessor(input, now);
  if (successor != raft::kNoNode) next_attempt_ = now + kRetryInterval;
  return {.transfer_to = successor};
}

// A slow voter is still better than a stalled one. So is one whose database is over its limit,
// which keeps up, unlike one with a full disk.
void StalledLeaderPolicy::Observe(const Input& input, raft::Time now) {
  std::map<raft::NodeId, raft::Time> healthy;
  for (const auto& [id, voter] : input.others) {
    const bool works = voter.fitness == Fitness::kFit || voter.fitness == Fitness::kSlow ||
                       voter.fitness == Fitness::kSuspended || voter.fitness == Fitness::kGaveWay ||
                       (voter.fitness == Fitness::kCorrupt && voter.keeps_up) ||
                       (voter.fitness == Fitness::kDiskFull && voter.keeps_up);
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

raft::NodeId StalledLeaderPolicy::ChooseSuccessor(const Input& input, raft::Time now) const {
  const auto predecessor = input.others.find(predecessor_);
  const bool common_cause = predecessor != input.others.end() &&
                            predecessor->second.fitness == Fitness::kDiskStalled &&
                            now - leads_since_.value_or(now) < kWaitForCommonCause;
  if (common_cause || now < next_attempt_) return raft::kNoNode;
  raft::NodeId best = raft::kNoNode;
  for (const auto& [id, voter] : input.others) {
    if (!voter.keeps_up || !IsHealthy(id, now)) continue;
    if (best == raft::kNoNode || voter.priority > input.others.at(best).priority) best = id;
  }
  return best;
}

}  // namespace quorate::server
