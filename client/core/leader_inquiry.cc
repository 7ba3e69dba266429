#include "client/core/leader_inquiry.h"

#include <cstddef>

namespace quorate::internal {

bool ShouldStayWithLeader(const Call& call, NodeTable& nodes, ConnectionPool& pool, TimePoint now) {
  Node& current = *call.route.last_node;
  if (Connection& own = call.connection(); !own.silent()) {
    own.Ping(now);
    return own.leader_asked_at() < call.attempt().sent_at || own.reported_leader() == current.id;
  }
  if (nodes.leader() != nullptr && nodes.leader() != &current) return false;
  Node* witness = nodes.Choose(/*wants_leader=*/true, &current, now, current.bit());
  if (witness == nullptr) return true;  // no other node could take the write
  if (!witness->ready()) {
    if (witness->denied()) return false;  // repeating the password would lock the user out
    // The next question goes to another node if this dial is slow.
    if (witness->connection != nullptr && witness->dial_timeouts > 0) {
      nodes.Suspect(*witness, now + 2 * kMinSilence);
    }
    pool.EnsureConnected(*witness, now);
    return true;
  }
  Connection& connection = *witness->connection;
  connection.Ping(now);
  return connection.silent() || connection.reported_leader() == current.id;
}

bool KnowsLeaderOrAsks(const NodeTable& nodes, TimePoint now) {
  if (nodes.leader() != nullptr) return true;
  for (const auto& node : nodes.nodes()) {
    if (node->ready()) node->connection->Ping(now);
  }
  return false;
}

bool ShouldWithholdFrom(const Node& node, const Call& call, const NodeTable& nodes, TimePoint now) {
  // A write of a few packets costs little more than a ping, and saves a round trip if it succeeds.
  constexpr std::size_t kMaxCheapBytes = 4 << 10;
  if (&node == nodes.leader() || call.counted_bytes <= kMaxCheapBytes) return false;
  const std::uint64_t reported = node.connection->reported_leader();
  if (!call.is_write() || call.pinned() || reported == 0 || reported == node.id) return false;
  const Node* leader = nodes.FindId(reported);
  if (leader == nullptr || !leader->ready()) return false;
  leader->connection->OnWanted(now);
  node.connection->Ping(now);
  return true;
}

}  // namespace quorate::internal
