#include "src/server/lifecycle/corruption_monitor.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "src/node/replica.h"
#include "src/server/leader_transfer/handover.h"
#include "src/server/metrics/metrics.h"
#include "src/server/peer/peer_transport.h"
#include "src/server/status/replica_verifier.h"
#include "src/server/util/logger.h"

namespace quorate::server {
namespace {

// A snapshot reads all tables, and a leadership transfer pauses writes, so neither is retried
// often.
constexpr std::chrono::seconds kCorruptionRetryPause{10};

bool FollowerNeedsSnapshot(const raft::Raft& core, const RepairPolicy::Input& input) {
  return std::ranges::any_of(core.progress(), [&](const auto& follower) {
    if (!input.reachable.contains(follower.first)) return false;
    return follower.second.state == raft::ProgressState::kSnapshot ||
           follower.second.state_needed_from != 0;
  });
}

}  // namespace

CorruptionMonitor::CorruptionMonitor(const Deps& deps)
    : deps_(deps),
      rebuilt_at_start_(deps.metrics.database_rebuilt && !deps.replica.core().state_lost()) {}

void CorruptionMonitor::Sweep(raft::Time now) {
  Replica& replica = deps_.replica;
  const raft::Raft& core = replica.core();
  Report();
  NoteCorruptPeers();
  replica.SetLeaderIntact(core.role() == raft::Role::kFollower && core.leader() != raft::kNoNode &&
                          !corrupt_peers_.contains(core.leader()));
  replica.SetPeersCorrupt(
      std::ranges::all_of(core.configuration().members, [&](const raft::Member& member) {
        return member.id == core.id() || corrupt_peers_.contains(member.id);
      }));
  const RepairPolicy::Input input = TakePolicyInput();
  const RepairPolicy::Decision decision = policy_.Decide(input, now);
  if (decision.may_discard && core.apply_stopped() && replica.repair().StillLacksSpace()) {
    replica.RebuildState(replica.repair().corruption());
  }
  if (decision.start_check) deps_.verifier.RequestCheck();
  if (!core.state_damaged()) return VerifyTables(now);
  // A transfer would keep the check out of the log.
  if (!decision.start_check) GiveUpLeadership(input, now);
}

void CorruptionMonitor::Report() {
  const DatabaseRepair& repair = deps_.replica.repair();
  const std::uint64_t repairs = repair.repairs() + (rebuilt_at_start_ ? 1 : 0);
  if (repairs > 0) deps_.metrics.database_rebuilt = true;
  deps_.metrics.just_repaired = std::exchange(reported_repairs_, repairs) != repairs;
  deps_.metrics.repair = repair.status();
  deps_.metrics.apply_stopped = deps_.replica.core().apply_stopped();
  const std::string& corruption = repair.corruption();
  if (std::exchange(deps_.metrics.corruption, corruption) == corruption) return;
  if (corruption.empty()) return;
  deps_.log.Error(
      "the database is corrupt. This node keeps serving its intact data until it can replace the "
      "database from its own complete log or from an intact voter, which needs disk space for a "
      "second copy",
      {{"reason", corruption},
       {"way_out", "run `quorate doctor`, and see docs/operations/disaster-recovery.md"}});
}

RepairPolicy::Input CorruptionMonitor::TakePolicyInput() {
  const raft::Raft& core = deps_.replica.core();
  const Placement& own = deps_.transport.placement();
  RepairPolicy::Input input{.self = core.id(),
                            .voters = core.configuration().voters,
                            .first_open_check = deps_.verifier.FirstOpenCheck()};
  input.reachable[core.id()].fitness =
      deps_.metrics.corruption.empty() ? Fitness::kFit : Fitness::kCorrupt;
  auto hashes = deps_.verifier.TakePeerHashes();
  for (const raft::NodeId id : own.reaches) {
    input.reachable[id] = {deps_.transport.prober().PlacementOf(id).fitness, std::move(hashes[id])};
  }
  return input;
}

void CorruptionMonitor::NoteCorruptPeers() {
  std::set<raft::NodeId> corrupt;
  for (const auto& [id, link] : deps_.transport.prober().links()) {
    if (link.placement.fitness == Fitness::kCorrupt) corrupt.insert(id);
  }
  if (!std::ranges::includes(corrupt_peers_, corrupt)) must_verify_tables_ = true;
  if (corrupt.empty()) must_verify_tables_ = false;
  corrupt_peers_ = std::move(corrupt);
}

// A replica check skips garbage and cached blocks, but the peer's repair needs a snapshot, which
// verifies every checksum. Taking one proves that this node can supply it.
void CorruptionMonitor::VerifyTables(raft::Time now) {
  Replica& replica = deps_.replica;
  if (!must_verify_tables_ || now < next_verification_) return;
  if (replica.disk().full() || replica.core().state_lost() || replica.snapshots().taking()) return;
  next_verification_ = now + kCorruptionRetryPause;
  replica.TakeSnapshot([this](const storage::Result<storage::Manifest>& taken) {
    if (taken) must_verify_tables_ = false;
  });
}

// Only a leader supplies snapshots, and a corrupt one cannot take any.
void CorruptionMonitor::GiveUpLeadership(const RepairPolicy::Input& input, raft::Time now) {
  const raft::Raft& core = deps_.replica.core();
  if (core.role() != raft::Role::kLeader || now < next_transfer_) return;
  const bool snapshot_needed =
      deps_.replica.repair().NeedsPeer() || FollowerNeedsSnapshot(core, input);
  std::vector<raft::NodeId> successors = SuccessorsOfCorruptLeader(input, snapshot_needed);
  std::erase_if(successors, [&](raft::NodeId id) { return !core.KeepsUp(now, id); });
  const raft::NodeId target = TransferToFirst(deps_.replica, successors);
  if (target == raft::kNoNode) return;
  next_transfer_ = now + kCorruptionRetryPause;
  deps_.log.Info("transferring leadership, because the database is corrupt", {{"to", target}});
}

}  // namespace quorate::server
