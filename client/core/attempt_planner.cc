#include "client/core/attempt_planner.h"

#include <algorithm>
#include <optional>
#include <variant>

#include "client/common/invariant.h"
#include "client/common/situation.h"
#include "client/core/attempt.h"
#include "client/core/leader_inquiry.h"
#include "client/core/node_evidence.h"
#include "client/retry/retry_policy.h"

namespace quorate::internal {

namespace {

constexpr TimePoint kNever = TimePoint::max();

// Whether the node has sent no reply at all since the request.
bool IsUnheardOf(const CallAttempt& attempt) {
  return attempt.connection->last_received() < attempt.sent_at;
}

// When the node should have answered a watch, even without any change.
TimePoint EndOfPoll(const Call& call) {
  return call.attempt().sent_at + call.watch().hold() + call.attempt().node->round_trip.value();
}

// Other replies on the connection show that the node is only busy, or that the link is slow.
TimePoint WatchOverdueAt(const Call& call) {
  const std::chrono::milliseconds grace = call.watch().grace();
  const TimePoint due = EndOfPoll(call);
  const TimePoint last_sign = std::max(due, call.connection().last_received());
  return std::max(std::min(last_sign + grace, due + kBusyNodeGrace),
                  call.connection().last_transfer() + grace);
}

// Only the scan's own node has its cursor, so nothing but the silence of that node counts.
TimePoint PageOverdueAt(const Call& call) {
  if (!call.leaves_silent_node() || !call.connection().silent()) return kNever;
  return call.times.started + std::get<ScanRequest>(call.request).patience;
}

bool IsReplacedLeader(const Node& node, const NodeTable& nodes, TimePoint now) {
  const Node* leader = nodes.leader();
  return node.connection->silent() && leader != nullptr && nodes.Usable(*leader, now);
}

// A write that asks the nodes in turn for the leader holds up all later writes. Any node can tell
// it, so it does not wait long for a handshake.
bool IsOnDetour(const Call& call, const NodeTable& nodes) {
  return call.is_write() && call.route.asked != 0 && !call.pinned() &&
         call.route.last_node != nodes.leader() && nodes.AnyReady();
}

// Whether another call has found the leader while this one awaits a handshake.
bool IsDetourNeedless(const Call& call, const NodeTable& nodes, TimePoint now) {
  const Node* leader = nodes.leader();
  return leader != nullptr && leader->ready() && nodes.Usable(*leader, now) &&
         !call.route.last_node->ready() && IsOnDetour(call, nodes);
}

bool HasSubstitute(const Node& node, const NodeTable& nodes, TimePoint now) {
  return std::ranges::any_of(nodes.nodes(), [&](const auto& other) {
    return other->id != node.id && !other->down() && nodes.Usable(*other, now);
  });
}

// The later write is not sent, so no redirect shows that it needs a dead connection replaced.
NextAttempt WaitUrgently(const Call& call, TimePoint now) {
  call.connection().OnWanted(now);
  return {.check_at = now + kMinSilence};
}

}  // namespace

NextAttempt AttemptPlanner::Plan(Call& call, TimePoint now) {
  QUORATE_CLIENT_ASSERT(
      call.connecting() || (call.in_flight() && call.route.last_node == call.attempt().node),
      "a waiting call awaits a handshake or a reply from its last node");
  TimePoint race_check = kNever;
  if (call.route.may_race) {
    const ReadRacer::Plan race = racer_.StartIfDue(call, now);
    if (race.node != nullptr) return {.action = NextAttempt::Action::kAdd, .node = race.node};
    if (!call.connecting()) surveyor_.Probe(now);
    race_check = race.next_check;
  }
  // The limiter may allow no race for long, so a read that may race can become overdue too.
  if (const TimePoint overdue = OverdueAt(call, now); now < overdue) {
    return {.check_at = std::min(race_check, overdue)};
  }
  if (MayStillAnswer(call, now)) {
    if (call.write.urgent) return WaitUrgently(call, now);
    const auto interval = call.is_watch() ? call.watch().grace() : kMinSilence;
    return {.check_at = std::min(race_check, now + interval)};
  }
  if (GiveUpNode(call, now)) return {.action = NextAttempt::Action::kLeave};
  if (!call.write.urgent) return {.check_at = race_check};
  // Giving the write up helps the next one only if another node can execute that.
  if (!KnowsLeaderOrAsks(nodes_, now)) return WaitUrgently(call, now);
  return {.action = NextAttempt::Action::kFail};
}

TimePoint AttemptPlanner::OverdueAt(const Call& call, TimePoint now) const {
  if (call.connecting())
    return IsDetourNeedless(call, nodes_, now) ? now : HandshakeOverdueAt(call);
  if (call.is_watch()) return WatchOverdueAt(call);
  if (call.continues_scan()) return PageOverdueAt(call);
  if (call.pinned()) return kNever;
  const TimePoint sent = call.attempt().sent_at;
  if (call.write.urgent) return sent + kMinSilence;
  if (!RetryPolicy::IsSafeToResend(FactsOf(call, now))) return kNever;
  const auto silence = RetryPolicy::SilenceTimeout(FactsOf(call, sent), nodes_.nodes().size());
  if (!silence) return kNever;
  const Node& node = *call.attempt().node;
  if (call.is_write() && IsReplacedLeader(node, nodes_, now)) return sent + kMinSilence;
  return sent + std::max({*silence, TimeToReply(node), call.route.silence});
}

TimePoint AttemptPlanner::HandshakeOverdueAt(const Call& call) const {
  if (call.route.last_node->ready()) return pool_.EndOfWaitForEndpoints(call);
  if (IsOnDetour(call, nodes_)) return call.route.waiting_since + kMinSilence;
  return IsPatientDial(call) ? call.route.waiting_since + dial_timeout_ : kNever;
}

// A dial after a timeout is patient. It goes on without the calls that another node could serve.
bool AttemptPlanner::IsPatientDial(const Call& call) const {
  return call.route.last_node->dial_timeouts > 0 && !call.pinned() && nodes_.CountInUse() > 1;
}

bool AttemptPlanner::MayStillAnswer(const Call& call, TimePoint now) {
  if (call.connecting()) return false;
  Connection& connection = call.connection();
  if (call.is_write()) return ShouldStayWithLeader(call, nodes_, pool_, now);
  if (call.continues_scan()) return !HasSubstitute(*call.attempt().node, nodes_, now);
  if (!call.is_watch()) return !IsUnheardOf(call.attempt()) && !connection.SeemsDead(now);
  if (connection.silent() || now >= EndOfPoll(call) + call.watch().patience()) return false;
  connection.Ping(now);
  return true;
}

bool AttemptPlanner::GiveUpNode(Call& call, TimePoint now) {
  Node& node = *call.route.last_node;
  if (call.connecting()) {
    if (!node.ready() && !IsOnDetour(call, nodes_)) nodes_.Suspect(node, now + dial_timeout_);
    return true;
  }
  if (call.continues_scan()) return true;
  SuspectSilentNode(nodes_, call.attempt(), now);
  if (call.is_watch()) {
    QUORATE_CLIENT_SITUATION("client-watch-silent-node");
    call.watch().OnNodeOverdue(std::chrono::ceil<std::chrono::milliseconds>(now - EndOfPoll(call)));
    node.health.OnWatched(std::chrono::microseconds::max(), now);
    return true;
  }
  const RetryFacts facts = FactsOf(call, now);
  const bool last_node = facts.once_per_node && nodes_.Choose(call.wants_leader(), &node, now,
                                                              call.route.asked) == nullptr;
  const RetryDecision decision = RetryPolicy::OnSilence(facts, call.route.retry, last_node);
  if (decision.action == RetryDecision::Action::kWait) return false;
  QUORATE_CLIENT_SITUATION("client-silent-node-left");
  call.route.silence = now - std::max(call.attempt().sent_at, call.connection().last_received());
  return true;
}

void AttemptPlanner::OnTimedOut(const Call& call, TimePoint now) {
  const CallAttempt& attempt = call.attempt();
  const auto waited = now - attempt.sent_at;
  const bool overdue = waited >= kMinSilence && waited >= TimeToReply(*attempt.node);
  if (overdue && IsUnheardOf(attempt)) SuspectSilentNode(nodes_, attempt, now);
}

}  // namespace quorate::internal
