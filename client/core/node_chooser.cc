#include "client/core/node_chooser.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>

#include "client/core/attempt.h"
#include "client/core/call_errors.h"
#include "client/types/errors.h"

namespace quorate::internal {

namespace {

// How often a call for an unknown node id checks whether a handshake has named that node.
constexpr std::chrono::milliseconds kDiscoveryPollInterval{4};

// Returns the Node::bit() of each node that the call must not ask again.
std::uint64_t ExcludedNodes(const Call& call) {
  if (call.route.asked == 0) return 0;
  return call.once_per_node() ? call.route.asked : call.route.unable;
}

}  // namespace

Node* NodeChooser::Choose(const Call& call, TimePoint now) {
  if (Node* preferred = Preferred(call, now)) return preferred;
  return nodes_.Choose(call.wants_leader(), call.route.last_node, now, ExcludedNodes(call));
}

// Inline, because every call comes through here.
[[gnu::always_inline]] inline Node* NodeChooser::Preferred(const Call& call, TimePoint now) {
  const std::uint64_t asked = call.route.asked;
  if (!call.wants_leader()) {
    Node* own = selector_.OwnNodeFor(call.read.level, now);
    if (own != nullptr && (asked & own->bit()) == 0) return own;
    return asked == 0 ? selector_.Nearest(now) : selector_.NearestExcept(asked, now);
  }
  if (asked != 0) return nullptr;
  Node* follower = call.is_read() ? selector_.FollowerForStrongRead(now) : nullptr;
  if (follower != nullptr) return follower;
  Node* leader = nodes_.leader();
  return leader != nullptr && nodes_.Usable(*leader, now) ? leader : selector_.Nearest(now);
}

NodeChoice NodeChooser::ChooseWithoutNode(Call& call, TimePoint now) {
  if (ExcludedNodes(call) != 0) return NodesExhausted{};
  return AwaitNextDial(call, now);
}

NodeChoice NodeChooser::AwaitNextDial(Call& call, TimePoint now) {
  const RetryDecision decision = policy_.OnNoNodeAvailable(FactsOf(call, now), call.route.retry,
                                                           nodes_.AllRefuse(), nodes_.WorstCode());
  if (decision.action == RetryDecision::Action::kFail) return NoUsableNodeError(nodes_);
  return std::max(nodes_.NextDial(), now + std::chrono::milliseconds(1));
}

NodeChoice NodeChooser::ChoosePinned(Call& call, TimePoint now) {
  if (call.continues_scan()) {
    Node* node = pool_.FindBySerial(std::get<ScanRequest>(call.request).cursor.connection);
    if (node != nullptr) return node;
    return CursorLostError("the connection that held the scan cursor was lost");
  }
  Node* node = call.node != 0 ? nodes_.FindId(call.node) : nodes_.FindOrAddAddress(call.endpoint);
  if (node == nullptr) return DiscoverPinnedNode(call, now);
  if ((ExcludedNodes(call) & node->bit()) != 0) return NodesExhausted{};
  if (node->dialable(now)) return node;
  const Breakage& trouble = node->trouble;
  const RetryDecision decision = policy_.OnPinnedNodeDown(call.route.retry, trouble.code);
  // A scan resumes there, or a write learns its outcome.
  const bool needs_node = (call.persistent && call.opens_cursor()) ||
                          (call.is_write() && call.route.retry.maybe_executed);
  if (decision.action == RetryDecision::Action::kWait || needs_node) return node->retry_at;
  return TroubleError(
      trouble, "cannot connect to " + Name(*node) + ": " + node->address + " " + trouble.text);
}

// No handshake has named the call's node yet, so this dials all known nodes.
NodeChoice NodeChooser::DiscoverPinnedNode(Call& call, TimePoint now) {
  bool dialling = false;
  for (const auto& node : nodes_.nodes()) {
    if (!nodes_.InUse(*node)) continue;
    if (node->connection == nullptr && node->dial_failures == 0) pool_.Dial(*node);
    dialling = dialling || (node->connection != nullptr && !node->connection->ready());
  }
  if (dialling) return now + kDiscoveryPollInterval;
  if (nodes_.AnyReady()) {
    return MakeError(
        ErrorCode::kUnknownNode, ErrorClass::kFinal,
        call.node != 0 ? "no reachable node knows the address of node " + std::to_string(call.node)
                       : "this client has reached its limit of 64 nodes");
  }
  // Another round would send the same password again, and count towards the lockout.
  const bool denied = nodes_.AllRefuse() && nodes_.WorstCode() == ErrorCode::kDenied;
  if (denied && nodes_.NextDial() > now) return NoUsableNodeError(nodes_);
  // This comes first because a round counts only while no node is being dialled.
  NodeChoice choice = AwaitNextDial(call, now);
  for (const auto& node : nodes_.nodes()) {
    const bool due = node->connection == nullptr && node->retry_at <= now;
    if (due && nodes_.InUse(*node)) pool_.Dial(*node);
  }
  return choice;
}

Node& NodeChooser::Revise(Call& call, TimePoint now) {
  Node& awaited = *call.route.last_node;
  if (call.pinned() || call.route.raced_from != nullptr) return awaited;
  Node* leader = nodes_.leader();
  const bool to_leader = call.wants_leader() && leader != nullptr && nodes_.Usable(*leader, now);
  if (call.was_sent()) {
    const bool asked = to_leader && (ExcludedNodes(call) & leader->bit()) != 0;
    return to_leader && !asked && pool_.CanSend(awaited, call, now) ? *leader : awaited;
  }
  Node* node = call.is_watch() ? selector_.Nearest(now) : Preferred(call, now);
  if (node == nullptr || (!node->ready() && !(to_leader && node == leader && nodes_.AnyReady()))) {
    // Only one of the client's first connections sends the password.
    node = nodes_.AnyReady() ? nullptr : pool_.FindSigningIn();
  }
  if (node == nullptr) return awaited;
  if (call.is_watch()) call.route.asked = (call.route.asked & ~awaited.bit()) | node->bit();
  return *node;
}

}  // namespace quorate::internal
