// Tracks the leader and the health of nodes from the outcomes of calls.
#pragma once

#include "client/call/call.h"
#include "client/net/connection.h"
#include "client/net/node_table.h"

namespace quorate::internal {

// Returns the leader that the refusal names, or null.
const Node* LearnFromRefusal(NodeTable& nodes, Node& node, const Error& refusal, TimePoint now);
void SuspectSilentNode(NodeTable& nodes, const CallAttempt& attempt, TimePoint now);

// Successful replies that show which node leads.
void LearnFromWrite(NodeTable& nodes, const Connection& connection);
void LearnFromTransfer(NodeTable& nodes, const Leadership& leadership);
void LearnFromMemberList(NodeTable& nodes, const Node& from, const MemberList& list);

}  // namespace quorate::internal
