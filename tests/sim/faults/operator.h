// A simulated operator. It sends membership changes to a leader, retries rejected ones, and gives
// machines new data directories.
#pragma once

#include <vector>

#include "tests/sim/clients/clients.h"
#include "tests/sim/faults/data_loss_injector.h"
#include "tests/sim/node/node.h"

namespace quorate::sim {

class Operator {
 public:
  Operator(const Environment& environment, Nodes& nodes, const DataLossInjector& losses,
           Random random)
      : env_(environment), nodes_(nodes), losses_(losses), random_(random) {}

  void Start();
  // Stops making changes. Machines that the cluster is waiting for still join.
  void Finish();
  // The number of changes that a leader has accepted.
  std::uint64_t changes() const { return changes_; }

 private:
  void ScheduleNextChange();
  void PollMachines();
  void NotifyRemovedMembers();
  void Change();
  void TransferLeadership();
  raft::NodeId AnyNode() { return 1 + random_.Below(nodes_.size() - 1); }
  // A random node that considers itself the leader, or null.
  Node* AnyLeader();
  bool IsInvited(const Node& node);
  void MaybeVacate(Node& node);
  // Picks the next changes. Returns none if they would leave no majority of nodes with intact data.
  std::vector<raft::MemberChange> Choose(const raft::Configuration& now);
  raft::MemberChange ChooseFor(raft::NodeId id, const raft::Configuration& now);

  const Environment& env_;
  Nodes& nodes_;
  const DataLossInjector& losses_;
  Random random_;
  bool finished_ = false;
  std::uint64_t changes_ = 0;
  std::vector<raft::MemberChange> rejected_;  // to be retried
};

}  // namespace quorate::sim
