#include "src/server/leader_transfer/preferred_leader_policy.h"

#include <algorithm>
#include <chrono>
#include <format>
#include <utility>

#include "src/server/leader_transfer/successor_ranking.h"

namespace quorate::server {
namespace {

using PreferenceInput = PreferredLeaderPolicy::Input;

constexpr std::chrono::seconds kFirstPreferenceWait{10};
constexpr int kMaxPreferenceDoublings = 5;
constexpr std::chrono::minutes kLeaderProbation{5};

// The first failure costs nothing extra: one crash is not a crash loop.
std::chrono::seconds PreferenceWait(int failures) {
  return kFirstPreferenceWait * (1 << std::clamp(failures - 1, 0, kMaxPreferenceDoublings));
}

std::string DescribeUnfitness(const Placement& placement) {
  switch (placement.fitness) {
    case Fitness::kFit:
      return "";
    case Fitness::kUnknown:
      break;
    case Fitness::kCatchingUp:
      return "it is catching up";
    case Fitness::kShuttingDown:
      return "it is shutting down";
    case Fitness::kDiskFull:
      return "its disk or database is full";
    case Fitness::kDiskStalled:
      return "its disk is stalled";
    case Fitness::kSlow:
      return "its disk or network is much slower than another voter's";
    case Fitness::kSuspended:
      return std::format("it led slowly, so its priority is suspended for another {} s",
                         std::chrono::ceil<std::chrono::seconds>(placement.suspended_for).count());
    case Fitness::kIsolated:
      return "it cannot reach a majority of the voters";
    case Fitness::kGaveWay:
      return "as the leader, it recently could not replicate its entries";
    case Fitness::kCorrupt:
      return "its database is corrupt";
  }
  return "it reports that it cannot lead";
}

// A problem that restarts the peer's wait. Empty if there is none.
std::string ReasonToRestartWait(const PreferenceInput& input, raft::NodeId id) {
  const PreferredLeaderPolicy::Peer& peer = input.peers.at(id);
  if (!peer.voter) return "it is not a voter";
  if (!input.reaches.contains(id)) return "it is down, or its link to the leader is broken";
  if (!MaySucceed(peer.placement.fitness, Urgency::kWorking)) {
    return DescribeUnfitness(peer.placement);
  }
  if (!peer.keeps_up) return "it does not keep up with the leader's log";
  if (input.changing_members) return "a membership change is in progress";
  return "";
}

// Harm that a transfer would do to a third member. It does not restart the wait, or a third member
// that keeps restarting could prevent the transfer forever.
std::string ReasonToPostpone(const PreferenceInput& input, raft::NodeId id) {
  for (const auto& [other, peer] : input.peers) {
    if (other == id || !input.reaches.contains(other)) continue;
    if (!input.peers.at(id).placement.reaches.contains(other)) {
      return std::format("its link to node {} is broken", other);
    }
    if (peer.fetches_snapshot)
      return std::format("the leader is sending node {} a snapshot", other);
  }
  return "";
}

}  // namespace

std::vector<raft::NodeId> PreferredLeaderPolicy::ChooseTargets(const Input& input, raft::Time now) {
  std::erase_if(records_, [&](const auto& record) { return !input.peers.contains(record.first); });
  // One membership change is often followed by the next.
  const bool changed = input.term != term_ || input.configuration != configuration_;
  term_ = input.term;
  configuration_ = input.configuration;
  std::vector<SuccessorCandidate> candidates;
  for (const auto& [id, peer] : input.peers) {
    Record& record = records_[id];
    CountFailures(input, id, record, now);
    if (changed || record.boot_id != peer.placement.boot_id) record.ready_since.reset();
    record.boot_id = peer.placement.boot_id;
    if (!Judge(input, id, record, now)) continue;
    candidates.push_back(
        {.id = id, .fitness = peer.placement.fitness, .priority = peer.placement.priority});
  }
  std::vector<raft::NodeId> targets = RankSuccessors(std::move(candidates), Urgency::kWorking);
  const auto must_wait = [this](raft::NodeId id) { return !WhyNotLeader(id).empty(); };
  // A short wait for the best voter saves a second transfer.
  if (!targets.empty() && must_wait(targets.front())) return {};
  std::erase_if(targets, must_wait);
  return targets;
}

void PreferredLeaderPolicy::CountFailures(const Input& input, raft::NodeId id, Record& record,
                                          raft::Time now) {
  const Placement& placement = input.peers.at(id).placement;
  const bool healthy = input.reaches.contains(id) && placement.fitness == Fitness::kFit &&
                       placement.boot_id == record.boot_id;
  if (record.probation_since && (!healthy || now - *record.probation_since >= kLeaderProbation)) {
    record.failures = healthy ? 0 : record.failures + 1;
    record.probation_since.reset();
  }
  if (!healthy || input.leader != id || input.term == record.led_term) return;
  record.led_term = input.term;
  record.probation_since = now;
  if (record.asked && record.failures > 0) --record.failures;
  record.asked = false;
}

bool PreferredLeaderPolicy::Judge(const Input& input, raft::NodeId id, Record& record,
                                  raft::Time now) {
  const bool outranked =
      input.leader == input.self && input.peers.at(id).placement.priority > input.priority;
  record.why_not_leader = outranked ? ReasonToRestartWait(input, id) : "";
  if (!outranked || !record.why_not_leader.empty()) {
    record.ready_since.reset();
    return false;
  }
  if (!record.ready_since) record.ready_since = now;
  const auto waited = std::chrono::floor<std::chrono::seconds>(now - *record.ready_since);
  record.why_not_leader = ReasonToPostpone(input, id);
  if (!record.why_not_leader.empty()) return false;
  const std::chrono::seconds wait = PreferenceWait(record.failures);
  if (waited >= wait) return true;
  const bool backing_off = wait > kFirstPreferenceWait;
  record.why_not_leader =
      std::format("it has kept up for only {} of {} s", waited.count(), wait.count());
  if (backing_off) {
    record.why_not_leader += std::format(", after failing {} times as the leader", record.failures);
  }
  return !backing_off;
}

void PreferredLeaderPolicy::OnTransferStarted(raft::NodeId target) {
  Record& record = records_[target];
  ++record.failures;
  record.asked = true;
  record.ready_since.reset();
  record.probation_since.reset();
  record.why_not_leader = "a transfer to it is in progress";
}

std::string PreferredLeaderPolicy::WhyNotLeader(raft::NodeId peer) const {
  const auto found = records_.find(peer);
  return found == records_.end() ? "" : found->second.why_not_leader;
}

}  // namespace quorate::server
