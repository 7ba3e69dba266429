#include "client/core/watch_router.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <variant>

#include "client/common/situation.h"
#include "client/core/attempt.h"
#include "client/core/call_errors.h"

namespace quorate::internal {

using std::chrono::milliseconds;

namespace {

// While all nodes are stale, a client probes each of them at most this often for all its watches.
constexpr milliseconds kStaleProbeInterval{1000};
// Watches return to a nearer node that was stale or has failed a read only after this time.
constexpr milliseconds kStaleNodePause{30'000};
// Bounds the entries of callers that never ask again.
constexpr std::size_t kMaxSlowPages = 100'000;
// The time between two rounds in search of a node that still has the history.
constexpr milliseconds kHistoryPollInterval{500};

// Returns the Node::bit() of each node that was just found to be stale or silent.
std::uint64_t RecentlyStale(const NodeTable& nodes, milliseconds max_age, TimePoint now) {
  std::uint64_t stale = 0;
  for (const auto& node : nodes.nodes()) {
    if (node->health.WasStaleAfter(now - kStaleProbeInterval, max_age)) stale |= node->bit();
  }
  return stale;
}

bool MayReturnTo(const Node& node, milliseconds max_age, TimePoint now) {
  if (node.health.lagging() || now < node.health.failed_at() + kStaleNodePause) return false;
  return !node.health.WasStaleAfter(now - kStaleNodePause, max_age);
}

std::size_t HashOfPage(const Call& call) {
  const Range& range = std::get<WatchRequest>(call.request).range;
  const std::string position = std::to_string(call.watch().from().value_or(Token()).index);
  return std::hash<std::string>()(position + ' ' + range.first + ' ' + range.last);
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
  const Node* nearest = node.health.lagging() ? selector_.Nearest(now) : nullptr;
  return nearest != nullptr && nearest->RankAt(now) == NodeRank::kHealthy;
}

// `watch_node_` must be usable.
Node& WatchRouter::ChooseFirst(milliseconds max_age, TimePoint now) {
  Node* nearest = selector_.Nearest(now);
  if (ShouldLeave(*watch_node_, now)) return *nearest;
  if (nearest == nullptr || !MayReturnTo(*nearest, max_age, now)) return *watch_node_;
  // No watch has been there since the pause that followed its last failed read.
  const bool was_left =
      nearest->health.watched_at() < nearest->health.failed_at() + kStaleNodePause;
  const bool move = was_left || NodeSelector::IsClearlyNearer(*nearest, *watch_node_);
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
  if (!slow_pages_.empty() && !call.was_sent()) RecallSlowPage(call);
  watch.PrepareRequest(/*probe=*/!first, now);
  if (call.pinned()) {
    return first && !watch.Overdue(now) ? host_.RoutePinned(call, now) : EndRound(call, now);
  }
  Node* node = Choose(call, now);
  if (node == nullptr) return EndRound(call, now);
  route.asked |= node->bit();  // a failed dial counts too
  host_.RouteTo(call, *node, now);
}

void WatchRouter::OnReply(const CallAttempt& ended, WatchReply reply, TimePoint now) {
  Call& call = *ended.call;
  WatchState& watch = call.watch();
  Node& node = *ended.node;
  node.health.OnWatched(AgeOf(reply.page), now);
  const WatchState::Next next = watch.OnReply(std::move(reply), now - ended.sent_at, now);
  if (next == WatchState::Next::kAnotherNode) return Route(call, now);
  if (!call.pinned()) watch_node_ = &node;
  if (next == WatchState::Next::kDeliver) return host_.CompleteWatch(call, watch.TakePage(now));
  RestartRound(call);
  Route(call, now);
}

bool WatchRouter::FollowReads(Call& call, TimePoint now) {
  if (call.pinned() || call.watch().has_page() || !ShouldLeave(*call.attempt().node, now)) {
    return false;
  }
  QUORATE_CLIENT_SITUATION("client-watch-lagging-node");
  AbandonAttempts(call);
  RestartRound(call);
  Route(call, now);
  return true;
}

void WatchRouter::RememberSlowPage(const Call& call) {
  if (slow_pages_.size() >= kMaxSlowPages) slow_pages_.clear();
  slow_pages_[HashOfPage(call)] = call.watch().patience();
}

void WatchRouter::RecallSlowPage(Call& call) {
  if (const auto entry = slow_pages_.extract(HashOfPage(call)))
    call.watch().ResumeWith(entry.mapped());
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
  if (watch.patience().count() > 0) RememberSlowPage(call);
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
