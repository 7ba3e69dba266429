#include "client/core/node_evidence.h"

#include <chrono>

#include "client/types/errors.h"

namespace quorate::internal {

namespace {

// For this long, a silent or stopping node is asked only if there is no other.
constexpr std::chrono::milliseconds kSuspicionTime{1000};

}  // namespace

const Node* LearnFromRefusal(NodeTable& nodes, Node& node, const Error& refusal, TimePoint now) {
  switch (refusal.code) {
    case ErrorCode::kNotLeader:
    case ErrorCode::kNoLeader:
    case ErrorCode::kLeaderChanged: {
      nodes.NotLeader(node);
      Node* leader = nodes.Learn(refusal.leader.node, refusal.leader.address);
      if (leader != &node) nodes.FollowTo(leader, now);
      if (leader != nullptr && leader->ready()) leader->connection->OnWanted(now);
      node.trouble = {.code = refusal.code,
                      .text = leader == nullptr
                                  ? "has no known leader"
                                  : "reports that " + Name(*leader) + " is the leader"};
      if (IsCausedByCorruption(refusal)) node.trouble.text = "reports that " + refusal.detail;
      return leader;
    }
    case ErrorCode::kShuttingDown:
      nodes.Suspect(node, now + kSuspicionTime);
      break;
    case ErrorCode::kNoQuorum:
    case ErrorCode::kNotCaughtUp:
    case ErrorCode::kStale:
    case ErrorCode::kClockJump:
      nodes.NotLeader(node);
      break;
    case ErrorCode::kCompacted:  // not a fault of the node
      return nullptr;
    default:
      break;
  }
  node.trouble = {.code = refusal.code,
                  .text = "rejected the request: " + refusal.detail,
                  .cause = refusal.cause};
  return nullptr;
}

// Only a read shows which levels the node cannot serve.
void SuspectSilentNode(NodeTable& nodes, const CallAttempt& attempt, TimePoint now) {
  attempt.connection->Ping(now);  // a connection with only watches has not checked itself yet
  const Call& call = *attempt.call;
  nodes.OnSilent(*attempt.node, call.is_read() ? call.read.level : kStrong, now + kSuspicionTime);
}

void LearnFromWrite(NodeTable& nodes, const Connection& connection) {
  if (nodes.leader() == nullptr) nodes.SetLeader(nodes.FindConnection(connection));
}

void LearnFromTransfer(NodeTable& nodes, const Leadership& leadership) {
  nodes.SetLeader(nodes.FindId(leadership.leader));
}

// Any node can list the members, but only the leader knows their progress, so the next request goes
// to the leader. A list from another node, which may lag, does not replace a known leader.
void LearnFromMemberList(NodeTable& nodes, const Node& from, const MemberList& list) {
  if (from.founding) return;  // it may belong to another cluster by now
  Membership membership{.as_of = list.committed ? list.index : 0};
  for (const MemberInfo& member : list.members) {
    membership.addresses[member.id] = member.client_address;
  }
  nodes.Update(membership);
  const Node* known = nodes.leader();
  if (known != nullptr && known->id != list.node) return;
  for (const MemberInfo& member : list.members) {
    if (member.id != list.leader) continue;
    nodes.FollowTo(nodes.Learn(member.id, member.client_address), Clock::now());
  }
}

}  // namespace quorate::internal
