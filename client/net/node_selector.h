// Chooses the node that answers a read soonest, from the measurements in the node table.
#pragma once

#include <cstdint>

#include "client/net/node_table.h"

namespace quorate::internal {

// A choice stays until its node fails or another one is clearly better, and is reconsidered only
// after a new measurement. The methods return null if no measured node is suitable. This class uses
// no socket, timer or clock.
class NodeSelector {
 public:
  // `nodes` must outlive the selector. `own` is the node that the client is a part of, if any.
  explicit NodeSelector(const NodeTable& nodes, Node* own = nullptr) : nodes_(nodes), own_(own) {}

  // Returns the client's own node if that may answer a read at `level`, whatever its rank.
  Node* OwnNodeFor(const Level& level, TimePoint now) const {
    return own_ != nullptr && MayServe(*own_, level, now) ? own_ : nullptr;
  }
  // The node for requests that any node can answer.
  Node* Nearest(TimePoint now);
  // The node for another attempt. `avoid` has the Node::bit() of those that were asked.
  Node* NearestExcept(std::uint64_t avoid, TimePoint now) const;
  // Returns a follower if it clearly answers a strong read sooner than the leader, otherwise null.
  Node* FollowerForStrongRead(TimePoint now);

  // Whether `node` is so much nearer than `current` that a change is worthwhile.
  static bool IsClearlyNearer(const Node& node, const Node& current);
  // Whether measuring the other nodes could change a choice.
  bool CouldImprove(TimePoint now);

 private:
  bool IsCandidate(const Node& node, TimePoint now) const;
  bool MayServe(const Node& node, const Level& level, TimePoint now) const;
  bool ShouldReplaceNearest(const Node& best, TimePoint now) const;
  void ReturnHome(TimePoint now);
  Node* ChooseFollower(const Node& leader, TimePoint now) const;

  const NodeTable& nodes_;
  Node* const own_;

  Node* nearest_ = nullptr;
  // The node to which Nearest() returns: the client's own, or the first that it left after a lost
  // race. It is null while Nearest() is there.
  Node* home_ = nullptr;
  std::uint64_t nearest_as_of_ = 0;  // NodeTable::revision()

  Node* follower_ = nullptr;
  const Node* compared_leader_ = nullptr;
  std::uint64_t follower_as_of_ = 0;
};

}  // namespace quorate::internal
