#include "src/server/lifecycle/replication_monitor.h"

#include <set>

#include "src/node/replica.h"
#include "src/server/leader_transfer/preferred_leader_monitor.h"
#include "src/server/metrics/metrics.h"
#include "src/server/peer/peer_transport.h"
#include "src/server/util/logger.h"

namespace quorate::server {
namespace {

std::string NameFollowers(const std::set<raft::NodeId>& ids) {
  std::string list;
  for (const raft::NodeId id : ids) list += (list.empty() ? "" : ", ") + std::to_string(id);
  return (ids.size() > 1 ? "nodes " : "node ") + list;
}

std::string DescribeBlockage(const ReplicationPolicy::Decision& decision) {
  std::string causes;
  if (!decision.blocking_links.empty()) {
    causes = "entries do not cross the link to " + NameFollowers(decision.blocking_links) +
             ", although heartbeats do";
  }
  if (!decision.blocking_disks.empty()) {
    causes += causes.empty() ? "" : "; ";
    causes += "entries are not written to disk on " + NameFollowers(decision.blocking_disks);
  }
  return causes.empty() ? "" : "replication is stalled: " + causes;
}

}  // namespace

void ReplicationMonitor::Tick(raft::Time now) {
  const ReplicationPolicy::Decision decision = policy_.Tick(PolicyInput(now));
  const std::string blockage = DescribeBlockage(decision);
  deps_.metrics.link_stalls = decision.link_stalls;
  deps_.transport.placement().commits_stalled = !blockage.empty();
  SetFailure(blockage.empty() ? LeadersFailure() : blockage);
  if (decision.successor == raft::kNoNode) return;
  deps_.log.Warn("giving up leadership, because this node cannot replicate its entries",
                 {{"to", decision.successor},
                  {"reason", blockage},
                  {"way_out", "check the MTU, firewalls and proxies between these nodes"}});
  ++deps_.metrics.transfers_for_replication;
  deps_.preferred_leader.OnGaveWay(now);
  deps_.replica.GiveWay(decision.successor);
}

ReplicationPolicy::Input ReplicationMonitor::PolicyInput(raft::Time now) const {
  const raft::Raft& core = deps_.replica.core();
  ReplicationPolicy::Input input{.self = core.id(),
                                 .term = core.term(),
                                 .voters = core.configuration().voters,
                                 .commit = core.commit(),
                                 .last = core.log().last(),
                                 .serves_reads = core.log().TermAt(core.commit()) == core.term()};
  const raft::Duration max_silence = LinkWatchdog::kDeadAfter + core.options().heartbeat;
  for (const auto& [id, link] : deps_.transport.prober().links()) {
    const auto progress = core.progress().find(id);
    if (progress == core.progress().end()) continue;
    input.followers[id] = {.match = progress->second.match,
                           .responds = now - progress->second.last_heard < max_silence,
                           .disk_full = progress->second.disk_full,
                           .fitness = link.placement.fitness,
                           .priority = link.placement.priority,
                           .round_trip = link.round_trip.value_or(raft::Duration(0)),
                           .delivery = deps_.transport.DeliveryTo(id)};
  }
  return input;
}

std::string ReplicationMonitor::LeadersFailure() const {
  const raft::NodeId leader = deps_.replica.core().leader();
  if (!deps_.transport.prober().PlacementOf(leader).commits_stalled) return "";
  return "replication is stalled: the entries of the leader, node " + std::to_string(leader) +
         ", do not reach the disks of a majority";
}

void ReplicationMonitor::SetFailure(const std::string& failure) {
  if (failure == deps_.metrics.replication_failure) return;
  if (!failure.empty()) deps_.log.Warn("writes cannot commit", {{"reason", failure}});
  deps_.metrics.replication_failure = failure;
  const MutexLock lock(mutex_);
  failure_ = failure;
}

std::string ReplicationMonitor::failure() const {
  const MutexLock lock(mutex_);
  return failure_;
}

}  // namespace quorate::server
