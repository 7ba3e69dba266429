// Chooses the node for a call's next attempt, by its role, its rank and its distance.
#pragma once

#include <variant>

#include "client/call/call.h"
#include "client/net/connection_pool.h"
#include "client/net/node_selector.h"
#include "client/net/node_table.h"
#include "client/retry/retry_policy.h"

namespace quorate::internal {

// No node is left that the call may ask at its current level.
struct NodesExhausted {};

// The node to ask, the time at which to choose again, or the end of the call.
using NodeChoice = std::variant<Node*, TimePoint, NodesExhausted, Error>;

// Used only on the client's loop.
class NodeChooser {
 public:
  // All arguments must outlive the chooser.
  NodeChooser(NodeTable& nodes, ConnectionPool& pool, NodeSelector& selector,
              const RetryPolicy& policy)
      : nodes_(nodes), pool_(pool), selector_(selector), policy_(policy) {}

  // For a call that is not pinned. If this returns null, ChooseWithoutNode() says what follows.
  Node* Choose(const Call& call, TimePoint now);
  NodeChoice ChooseWithoutNode(Call& call, TimePoint now);
  NodeChoice ChoosePinned(Call& call, TimePoint now);
  // For a call that is connecting. A handshake may have named the leader, or may have finished
  // before the one that the call awaits.
  Node& Revise(Call& call, TimePoint now);

 private:
  // Returns the best node by role and distance, or null if the call has to try the nodes in turn.
  Node* Preferred(const Call& call, TimePoint now);
  NodeChoice AwaitNextDial(Call& call, TimePoint now);
  NodeChoice DiscoverPinnedNode(Call& call, TimePoint now);

  NodeTable& nodes_;
  ConnectionPool& pool_;
  NodeSelector& selector_;
  const RetryPolicy& policy_;
};

}  // namespace quorate::internal
