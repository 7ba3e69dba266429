#include "client/core/watch_router.h"

#include <algorithm>
#include <string>
#include <utility>

#include "client/common/situation.h"
#include "client/core/call_errors.h"

namespace quorate::internal {

using std::chrono::milliseconds;

namespace {

// While all nodes are stale, a client probes each of them at most this often for all its watches.
constexpr milliseconds kStaleProbeInterval{1000};
// Watches return to a nearer node that was stale or outrun only after this time.
constexpr milliseconds kStaleNodePause{30'000};
// A node that sends other replies counts as silent only when a watch is overdue by this much,
// and no transfer is under way.
constexpr milliseconds kBusyNodeGrace{15'000};
// The time between two rounds in search of a node that still has the history.
constexpr milliseconds kHistoryPollInterval{500};

// Returns the Node::bit() of each node that was just found to be stale or silent.
std::uint64_t RecentlyStale(const NodeTable& nodes, milliseconds max_age, TimePoint now) {
  std::uint64_t stale = 0;
  for (const auto& node : nodes.nodes()) {
    if (node->watch_age > max_age && now < node->watched_at + kStaleProbeInterval) {
      stale |= node->bit();
    }
  }
  return stale;
}

bool MayReturnTo(const Node& node, milliseconds max_age, TimePoint now) {
  if (node.lagging || now < node.outrun_at + kStaleNodePause) return false;
  return node.watch_age <= max_age || now >= node.watched_at + kStaleNodePause;
}

// If a second live node is overdue too, the page may be slow to read from disk. A watch that left
// each node in turn would then never receive it.
bool IsPageSlowEverywhere(const Call& call) {
  return call.watch().had_overdue_node() && !call.watch().has_page() && !call.connection().silent();
}

// The text has no current figures, so that it changes only when the cause does.
std::string DescribeStaleWatch(const Call& call, const WatchState& watch) {
  const std::string bound = std::to_string(watch.max_age().count()) + " ms";
  const std::string node = "node " + std::to_string(call.node);
  if (!watch.has_page()) {
    return (call.pinned() ? node + " is not serving" : "no node is serving") +
           " the watch: check the nodes and the network";
  }
  if (call.pinned()) {
    return "the data of " + node + " may be older than " + bound +
           ": the node is cut off or lagging, or the cluster has no leader";
  }
  return "the data of every reachable node may be older than " + bound +
         ": the nodes are cut off or lagging, or the cluster has no leader";
}

}  // namespace

bool WatchRouter::ShouldLeave(const Node& node, TimePoint now) {
  const Node* nearest = node.lagging ? selector_.Nearest(now) : nullptr;
  return nearest != nullptr && !nearest->lagging;
}

// `watch_node_` must be usable.
Node& WatchRouter::ChooseFirst(milliseconds max_age, TimePoint now) {
  Node* nearest = selector_.Nearest(now);
  if (ShouldLeave(*watch_node_, now)) {
    displaced_ = true;
    return *nearest;
  }
  if (nearest == nullptr || !MayReturnTo(*nearest, max_age, now)) return *watch_node_;
  if (nearest == watch_node_ && !selector_.is_displaced()) displaced_ = false;
  const bool move = displaced_ || NodeSelector::IsClearlyNearer(*nearest, *watch_node_);
  return move ? *nearest : *watch_node_;
}

Node* WatchRouter::Choose(const Call& call, TimePoint now) {
  const WatchState& watch = call.watch();
  const RouteProgress& route = call.route;
  if (route.asked == 0) {
    if (watch_node_ != nullptr && nodes_.Usable(*watch_node_, now)) {
      return &ChooseFirst(watch.max_age(), now);
    }
    Node* nearest = selector_.Nearest(now);
    if (nearest != nullptr && !watch.has_page()) return nearest;
  }
  std::uint64_t avoid = route.asked;
  if (watch.has_page()) avoid |= RecentlyStale(nodes_, watch.max_age(), now);
  if (Node* next = selector_.NearestExcept(avoid, now)) return next;
  return nodes_.Choose(/*wants_leader=*/false, route.last_node, now, avoid);
}

void WatchRouter::Route(Call& call, TimePoint now) {
  WatchState& watch = call.watch();
  RouteProgress& route = call.route;
  // The caller may be stopping too, and must first pass on the position of the node's last reply.
  const bool stopping = route.refusal && route.refusal->code == ErrorCode::kShuttingDown;
  if (stopping && watch.advanced() && !watch.has_page()) {
    return host_.CompleteWatch(call, watch.TakePage(now));
  }
  const bool first = route.asked == 0;
  watch.PrepareRequest(/*probe=*/!first, now);
  if (call.pinned()) {
    return first && !watch.Overdue(now) ? host_.RoutePinned(call, now) : EndRound(call, now);
  }
  Node* node = Choose(call, now);
  if (node == nullptr) return EndRound(call, now);
  route.asked |= node->bit();  // a failed dial counts too
  host_.RouteTo(call, *node, now);
}

void WatchRouter::OnReply(Call& call, WatchReply reply, TimePoint now) {
  WatchState& watch = call.watch();
  Node& node = *call.route.last_node;
  node.watch_age = AgeOf(reply.page);
  node.watched_at = now;
  const WatchState::Next next = watch.OnReply(std::move(reply), now - call.attempt.sent_at, now);
  if (next == WatchState::Next::kAnotherNode) return Route(call, now);
  if (!call.pinned()) watch_node_ = &node;
  if (next == WatchState::Next::kDeliver) return host_.CompleteWatch(call, watch.TakePage(now));
  RestartRound(call);
  Route(call, now);
}

// Other replies on the connection show that the node is only busy, or that the link is slow.
void WatchRouter::OnOverdue(Call& call, TimePoint now) {
  const WatchState& watch = call.watch();
  if (!call.pinned() && !watch.has_page() && ShouldLeave(*call.route.last_node, now)) {
    QUORATE_CLIENT_SITUATION("client-watch-lagging-node");
    call.connection().Release(call);
    RestartRound(call);
    return Route(call, now);
  }
  const TimePoint due =
      call.attempt.sent_at + watch.hold() + call.route.last_node->round_trip.value();
  const TimePoint last_sign = std::max(due, call.connection().last_received());
  const TimePoint silent_at = std::max(std::min(last_sign + watch.grace(), due + kBusyNodeGrace),
                                       call.connection().last_transfer() + watch.grace());
  if (now < silent_at) return scheduler_.WakeAt(call, silent_at);
  if (now < due + kBusyNodeGrace && IsPageSlowEverywhere(call)) {
    return scheduler_.WakeAt(call, now + watch.grace());
  }
  call.watch().OnNodeOverdue();
  Node& node = *call.route.last_node;
  node.watch_age = std::chrono::microseconds::max();
  node.watched_at = now;
  QUORATE_CLIENT_SITUATION("client-watch-silent-node");
  host_.LeaveSilentNode(call, now);
  Route(call, now);
}

void WatchRouter::RestartRound(Call& call) {
  call.watch().RestartRound();
  call.route.asked = 0;
  call.route.refusal.reset();
  call.route.retry.ResetImmediateRetries(nodes_.nodes().size());
}

void WatchRouter::EndRound(Call& call, TimePoint now) {
  using Compaction = WatchState::Compaction;
  WatchState& watch = call.watch();
  const Compaction compaction = watch.JudgeCompaction(call.pinned() ? 1 : nodes_.CountInUse(), now);
  if (compaction == Compaction::kFinal) return host_.Fail(call, watch.compacted_error());
  const bool overdue = watch.Overdue(now);
  const bool unproven = compaction == Compaction::kUnproven;
  if (compaction == Compaction::kPending || (unproven && !watch.has_page() && !overdue)) {
    RestartRound(call);
    return scheduler_.WakeAt(call, now + kHistoryPollInterval);
  }
  if (watch.has_page() || watch.advanced() || unproven) return CompleteStale(call, now);
  const bool refused = call.route.refusal && call.route.refusal->code != ErrorCode::kCompacted;
  if (refused) return host_.Fail(call, NoAnswerError(call, nodes_));
  if (overdue && watch.from()) return CompleteStale(call, now);
  if (overdue) return host_.Fail(call, NoAnswerError(call, nodes_));
  RestartRound(call);
  if (call.pinned()) return host_.RoutePinned(call, now);
  host_.OnNoNodeAvailable(call, now);
}

void WatchRouter::CompleteStale(Call& call, TimePoint now) {
  WatchState& watch = call.watch();
  std::string trouble = DescribeStaleWatch(call, watch);
  ChangePage page = watch.TakePage(now);
  QUORATE_CLIENT_SITUATION("client-watch-trouble");
  page.trouble = std::move(trouble);
  if (!call.pinned() && page.certificate.node != 0) {
    watch_node_ = nodes_.FindId(page.certificate.node);
  }
  host_.CompleteWatch(call, std::move(page));
}

}  // namespace quorate::internal
