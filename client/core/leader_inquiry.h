// Asks with pings which node leads, where asking with the write itself would send useless copies
// of it. On a narrow link, those would prolong the delay that caused them.
#pragma once

#include "client/call/call.h"
#include "client/net/connection_pool.h"
#include "client/net/node_table.h"

namespace quorate::internal {

// The first two functions judge by the latest answers. If they return true, they have asked again,
// and the caller should repeat the question soon.

// Whether an overdue write should keep waiting for its node, because that still seems to lead.
// The node must be one that answers pings.
bool ShouldStayWithLeader(const Call& call, NodeTable& nodes, ConnectionPool& pool, TimePoint now);

// Whether a large write should not go to the ready `node`, because that would only redirect it.
bool ShouldWithholdFrom(const Node& node, const Call& call, const NodeTable& nodes, TimePoint now);

// Returns whether a leader is known, and otherwise asks the connected nodes for it.
bool KnowsLeaderOrAsks(const NodeTable& nodes, TimePoint now);

}  // namespace quorate::internal
