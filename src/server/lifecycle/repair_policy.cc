#include "src/server/lifecycle/repair_policy.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "src/server/leader_transfer/successor_ranking.h"

namespace quorate::server {
namespace {

using RepairInput = RepairPolicy::Input;

// A peer needs two sweeps at most to learn of the corruption and to withdraw its hashes until it
// has verified its own tables.
constexpr std::chrono::seconds kRepairConfirmationTime{3};
// Each check delays the unfinished ones, so the pause doubles until the slowest voter has enough
// time. The longest pause is 85 minutes.
constexpr std::chrono::seconds kRepairCheckPause{5};
constexpr int kMaxRepairCheckDoublings = 10;

// A member that is catching up may have discarded its own database.
bool SeemsIntact(const RepairInput& input, raft::NodeId id) {
  const auto member = input.reachable.find(id);
  if (member == input.reachable.end()) return false;
  const Fitness fitness = member->second.fitness;
  return fitness != Fitness::kCorrupt && fitness != Fitness::kCatchingUp &&
         fitness != Fitness::kShuttingDown;
}

template <typename Predicate>
bool HasIntactMajority(const RepairInput& input, Predicate counts) {
  return raft::QuorumValue(input.voters, [&](raft::NodeId id) -> std::uint64_t {
           return SeemsIntact(input, id) && counts(id) ? 1 : 0;
         }) != 0;
}

bool MajorityPassedCheck(const RepairInput& input, raft::Index first_check) {
  const auto agreed = [&](const StateHash& hash) {
    return hash.index >= first_check && HasIntactMajority(input, [&](raft::NodeId id) {
             return std::ranges::count(input.reachable.at(id).hashes, hash) > 0;
           });
  };
  return std::ranges::any_of(input.reachable, [&](const auto& member) {
    return std::ranges::any_of(member.second.hashes, agreed);
  });
}

bool ReportsCorruption(const RepairInput& input, raft::NodeId id) {
  const auto member = input.reachable.find(id);
  return member != input.reachable.end() && member->second.fitness == Fitness::kCorrupt;
}

}  // namespace

RepairPolicy::Decision RepairPolicy::Decide(const Input& input, raft::Time now) {
  const bool any_corrupt = std::ranges::any_of(
      input.reachable, [&](const auto& member) { return ReportsCorruption(input, member.first); });
  const bool repairable =
      any_corrupt && HasIntactMajority(input, [](raft::NodeId) { return true; });
  return {.may_discard = MayDiscard(input, now), .start_check = IsCheckDue(repairable, now)};
}

bool RepairPolicy::MayDiscard(const Input& input, raft::Time now) {
  if (!first_valid_check_) first_valid_check_ = input.first_open_check;
  if (!ReportsCorruption(input, input.self)) first_valid_check_.reset();
  if (!first_valid_check_ || !MajorityPassedCheck(input, *first_valid_check_)) {
    confirmed_since_.reset();
    return false;
  }
  if (!confirmed_since_) confirmed_since_ = now;
  return now - *confirmed_since_ >= kRepairConfirmationTime;
}

bool RepairPolicy::IsCheckDue(bool needed, raft::Time now) {
  if (!needed) checks_ = 0;
  if (!needed || (last_check_ && now - *last_check_ < kRepairCheckPause * (1 << checks_))) {
    return false;
  }
  last_check_ = now;
  checks_ = std::min(checks_ + 1, kMaxRepairCheckDoublings);
  return true;
}

std::vector<raft::NodeId> SuccessorsOfCorruptLeader(const RepairPolicy::Input& input,
                                                    bool snapshot_needed) {
  std::vector<SuccessorCandidate> candidates;
  for (const auto& [id, member] : input.reachable) {
    if (input.voters.Contains(id)) candidates.push_back({.id = id, .fitness = member.fitness});
  }
  return RankSuccessors(std::move(candidates),
                        snapshot_needed ? Urgency::kSnapshotNeeded : Urgency::kWorking);
}

}  // namespace quorate::server
