#include "src/server/leader_transfer/preferred_leader_monitor.h"

#include <vector>

#include "raft/quorum.h"
#include "src/node/replica.h"
#include "src/server/leader_transfer/handover.h"
#include "src/server/leader_transfer/replication_policy.h"
#include "src/server/leader_transfer/slow_leader_monitor.h"
#include "src/server/peer/peer_transport.h"
#include "src/server/util/logger.h"

namespace quorate::server {
namespace {

// Long enough for several retransmissions over a wide-area link.
constexpr raft::Duration kMaxPingSilence{2'000'000};
// A node whose data is older than this many election timeouts could not serve at once.
constexpr int kMaxAgeInElectionTimeouts = 4;
// How long leadership is not returned to a node that gave way. It also lets the next three leaders
// recognize a fault that all links share.
constexpr raft::Duration kGaveWayFor = 4 * ReplicationPolicy::kWaitForCommonCause;

}  // namespace

PreferredLeaderMonitor::PreferredLeaderMonitor(const Deps& deps, const std::string& zone,
                                               std::uint32_t priority)
    : deps_(deps) {
  deps_.transport.placement() = {.zone = zone,
                                 .priority = priority,
                                 .fitness = Fitness::kCatchingUp,
                                 .boot_id = deps_.replica.core().self().boot_id};
}

void PreferredLeaderMonitor::SetPriority(std::uint32_t priority) {
  deps_.transport.placement().priority = priority;
}

void PreferredLeaderMonitor::SetStalling(bool stalling) {
  stalling_ = stalling;
  Fitness& fitness = deps_.transport.placement().fitness;
  if (fitness == Fitness::kCorrupt) return;  // the repairs of peers depend on this report
  if (stalling && !deps_.replica.core().disk_full()) fitness = Fitness::kDiskStalled;
}

bool PreferredLeaderMonitor::Sweep(raft::Time now) {
  Placement& own = deps_.transport.placement();
  own.reaches = ReachedMembers(now);
  own.suspended_for = own.priority > 0 ? deps_.slow_leader.SuspendedFor(now) : raft::Duration(0);
  own.fitness = OwnFitness(own, now);

  const PreferredLeaderPolicy::Input input = PolicyInput(now);
  const std::vector<raft::NodeId> targets = policy_.ChooseTargets(input, now);
  if (deps_.replica.core().transfer_to() != raft::kNoNode) return false;
  const raft::NodeId target = TransferToFirst(deps_.replica, targets);
  if (target == raft::kNoNode) return false;  // retried in a second
  policy_.OnTransferStarted(target);
  const Placement& there = input.peers.at(target).placement;
  deps_.log.Info("transferring leadership to a voter with a higher priority (--leader-priority)",
                 {{"to", target},
                  {"to_zone", there.zone},
                  {"to_priority", there.priority},
                  {"own_priority", own.priority}});
  return true;
}

void PreferredLeaderMonitor::OnShutdown() {
  deps_.transport.placement().fitness = Fitness::kShuttingDown;
  deps_.transport.Ping();
}

// Each node dials its own connections. Pongs prove that this node's work, and pings the peer's.
std::set<raft::NodeId> PreferredLeaderMonitor::ReachedMembers(raft::Time now) const {
  const auto recent = [now](const std::optional<raft::Time>& time) {
    return time && now - *time < kMaxPingSilence;
  };
  std::set<raft::NodeId> reached;
  for (const auto& [id, link] : deps_.transport.prober().links()) {
    const bool works =
        deps_.transport.Connected(id) && recent(link.last_ping) && recent(link.last_pong);
    if (works && deps_.replica.core().configuration().Find(id) != nullptr) reached.insert(id);
  }
  return reached;
}

Fitness PreferredLeaderMonitor::OwnFitness(const Placement& placement, raft::Time now) const {
  const Replica& replica = deps_.replica;
  const raft::Raft& core = replica.core();
  if (core.state_damaged()) return Fitness::kCorrupt;
  if (!replica.disk().directory_error().empty()) return Fitness::kDiskStalled;
  if (core.disk_full()) return Fitness::kDiskFull;
  if (core.DiskStuck(now) || stalling_) return Fitness::kDiskStalled;
  if (replica.disk().database_full()) return Fitness::kDiskFull;
  if (placement.suspended_for.count() > 0) return Fitness::kSuspended;
  if (!core.configuration().established || core.state_lost()) return Fitness::kCatchingUp;
  const auto reached = [&](raft::NodeId id) -> std::uint64_t {
    return id == core.id() || placement.reaches.contains(id) ? 1 : 0;
  };
  if (raft::QuorumValue(core.configuration().voters, reached) == 0) return Fitness::kIsolated;
  if (gave_way_ && now - *gave_way_ < kGaveWayFor) return Fitness::kGaveWay;
  const auto age = replica.reads().AgeAt(replica.state().applied().index, now);
  const bool fresh = age && *age < kMaxAgeInElectionTimeouts * core.options().election;
  if (!fresh && core.role() != raft::Role::kLeader) return Fitness::kCatchingUp;
  return deps_.slow_leader.WouldLeadSlowly() ? Fitness::kSlow : Fitness::kFit;
}

PreferredLeaderPolicy::Input PreferredLeaderMonitor::PolicyInput(raft::Time now) const {
  const raft::Raft& core = deps_.replica.core();
  const bool leads = core.role() == raft::Role::kLeader;
  PreferredLeaderPolicy::Input input{
      .self = core.id(),
      .leader = core.leader(),
      .term = core.term(),
      .priority = deps_.transport.placement().priority,
      .reaches = deps_.transport.placement().reaches,
      .configuration = core.configuration_index(),
      .changing_members = leads && (core.configuration().joint() || !core.MembersSettled())};
  for (const auto& [id, link] : deps_.transport.prober().links()) {
    const auto progress = core.progress().find(id);
    input.peers[id] = {
        .placement = link.placement,
        .voter = core.configuration().IsVoter(id),
        .keeps_up = core.KeepsUp(now, id),
        .fetches_snapshot = progress != core.progress().end() && !progress->second.disk_full &&
                            progress->second.state == raft::ProgressState::kSnapshot};
  }
  return input;
}

}  // namespace quorate::server
