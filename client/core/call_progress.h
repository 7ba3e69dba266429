// What counts as progress for a call whose timeout limits only the time without progress.
#pragma once

#include <algorithm>
#include <chrono>

#include "client/call/call.h"
#include "client/net/node_table.h"

namespace quorate::internal {

// The time that a leader gets to commit such a write, which is the most that a node grants. Its
// links to the followers may be narrow, and it steps down if they carry nothing.
inline constexpr std::chrono::milliseconds kMaxCommitTime{60'000};

// `call` must be in flight.
inline TimePoint LastProgress(const Call& call, const NodeTable& nodes) {
  const Connection& connection = call.connection();
  TimePoint last = connection.last_received();
  if (call.is_write()) {
    if (connection.reported_leader() != call.route.last_node->id) return last;
    return std::min(connection.last_heard(),
                    std::max(last, call.attempt().sent_at) + kMaxCommitTime);
  }
  // On a shared link or in a tunnel, the reply may wait behind that of another node.
  for (const auto& node : nodes.nodes()) {
    if (node->ready()) last = std::max(last, node->connection->last_transfer());
  }
  return last;
}

// `call` must be in flight.
inline void ExtendDeadline(Call& call, const NodeTable& nodes, std::chrono::milliseconds timeout) {
  CallTimes& times = call.times;
  times.deadline = std::max(times.deadline, LastProgress(call, nodes) + timeout);
  times.step_deadline = times.deadline;
}

}  // namespace quorate::internal
