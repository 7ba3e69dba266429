#include "client/core/read_racer.h"

#include <algorithm>
#include <variant>

#include "client/common/situation.h"
#include "client/core/attempt.h"

namespace quorate::internal {

using std::chrono::nanoseconds;

namespace {

// A waiting read looks this often, because a new measurement may allow its race.
constexpr std::chrono::milliseconds kRaceCheckInterval{100};
// If two nodes are slow, all are likely to be, so a third is asked this many times later.
constexpr int kFurtherNodeFactor = 8;

// Twice the time that a healthy `node` needs for a read that it must confirm with a quorum. A
// lagging node reports a long confirmation, so the way through `other` limits that time. A race is
// also pointless before two round trips to `other`.
nanoseconds UsualReadTime(const Node& node, const Node& other) {
  nanoseconds confirmation = node.confirmation.value_or(nanoseconds(0));
  if (other.confirmation) {
    confirmation = std::min(confirmation, *other.confirmation + other.round_trip.value());
  }
  const nanoseconds longer =
      std::max(node.round_trip.value() + confirmation, other.round_trip.value());
  return std::max<nanoseconds>(kMinRaceDelay, 2 * longer);
}

// The interval grows again after a second, so that reads with long timeouts cost little in an
// outage.
nanoseconds CheckInterval(nanoseconds waited) {
  const nanoseconds longest = std::max<nanoseconds>(kRaceCheckInterval, waited / 10);
  return std::clamp<nanoseconds>(waited / 2, kMinRaceDelay / 2, longest);
}

// A count can take long at a healthy node.
bool IsCount(const Call& call) {
  const auto* scan = std::get_if<ScanRequest>(&call.request);
  return scan != nullptr && scan->count_only;
}

// Whether waiting is no reason for a race at the moment.
bool HasExcuse(const Call& call) {
  const Node& node = *call.route.last_node;
  // A call whose node is ready waits for other endpoints, as it would at any node.
  if (call.connecting()) {
    return node.connection == nullptr || node.ready() || node.connection->signing_in();
  }
  const Connection& connection = call.connection();
  if (connection.silent()) return false;
  return (IsCount(call) && !node.health.lagging()) || connection.IsReceiving();
}

TimePoint WaitingSince(const Call& call) {
  const TimePoint since = call.route.waiting_since;
  if (call.connecting()) return since;
  return std::max({since, call.attempt().sent_at, call.connection().last_transfer()});
}

// One node may be known by two addresses.
bool IsSameMember(const Node& one, const Node& other) {
  return &one == &other || (one.id != 0 && one.id == other.id);
}

bool IsAwaiting(const Call& call, const Node& node) {
  const auto is_there = [&](const CallAttempt& one) { return IsSameMember(*one.node, node); };
  return IsSameMember(*call.route.last_node, node) || call.attempts.Find(is_there) != nullptr;
}

// A call that waits for its first handshake moves only to an open connection, because further
// handshakes would prolong a storm of them. A second node may be behind the same slow link as the
// first.
bool IsWorthReaching(const Call& call, const Node& node) {
  return !call.connecting() || node.ready() || (call.in_flight() && node.connection == nullptr);
}

}  // namespace

std::uint64_t ReadRacer::UnsuitableNodes(const Call& call) const {
  std::uint64_t unsuitable = call.route.unable;
  for (const auto& node : nodes_.nodes()) {
    const bool unavailable = node->denied() || node->founding || !IsWorthReaching(call, *node);
    if (unavailable || IsAwaiting(call, *node)) unsuitable |= node->bit();
  }
  return unsuitable;
}

Node* ReadRacer::ChooseExcept(const Call& call, std::uint64_t avoid, TimePoint now) const {
  const auto allowed = [&](const Node* node) {
    return node != nullptr && (avoid & node->bit()) == 0 && nodes_.Usable(*node, now);
  };
  if (call.wants_leader() && allowed(nodes_.leader())) return nodes_.leader();
  Node* own = selector_.OwnNodeFor(call.read.level, now);
  if (own != nullptr && (avoid & own->bit()) == 0) return own;
  if (Node* nearest = selector_.NearestExcept(avoid, now)) return nearest;
  Node* unmeasured = nullptr;
  for (const auto& node : nodes_.nodes()) {
    const bool better = unmeasured == nullptr || node->dial_failures < unmeasured->dial_failures;
    if (better && allowed(node.get())) unmeasured = node.get();
  }
  return unmeasured;
}

// A node that has rejected the read may be able to answer by now, for example after an election.
Node* ReadRacer::ChooseRival(const Call& call, TimePoint now) const {
  const std::uint64_t unsuitable = UnsuitableNodes(call);
  Node* untried = ChooseExcept(call, unsuitable | call.route.asked, now);
  return untried != nullptr || call.once_per_node() ? untried : ChooseExcept(call, unsuitable, now);
}

// The reads that are left at the loser of a race follow at once, while the other nodes are prompt.
TimePoint ReadRacer::DueTime(const Call& call, const Node& other) const {
  const Node& node = *call.route.last_node;
  const TimePoint since = WaitingSince(call);
  const bool follows = node.health.outrun() && since <= node.health.failed_at() &&
                       !other.health.lagging() && call.route.raced_from == nullptr &&
                       limiter_.last_slow_read() < since;
  const nanoseconds usual = UsualReadTime(node, other);
  if (follows) return since + usual;
  const bool has_asked_two = call.attempts.has_several() && !call.connecting();
  return since + limiter_.Delay(usual) * (has_asked_two ? kFurtherNodeFactor : 1);
}

ReadRacer::Plan ReadRacer::StartIfDue(Call& call, TimePoint now) {
  const TimePoint later = now + CheckInterval(now - WaitingSince(call));
  Node* const other = ChooseRival(call, now);
  if (other == nullptr) return {.next_check = later};
  if (const TimePoint due = DueTime(call, *other); due > now) {
    return {.next_check = std::min(due, later)};
  }
  if (HasExcuse(call)) return {.next_check = later};
  QUORATE_CLIENT_SITUATION("client-read-raced");
  if (call.route.raced_from == nullptr) call.route.raced_from = call.route.last_node;
  call.route.waiting_since = now;
  // A read that only leaves a slow handshake sends no additional request.
  if (call.in_flight()) limiter_.OnRaceStarted(now);
  return {.node = other};
}

Node* ReadRacer::OnLateAnswer(const CallAttempt& attempt, TimePoint now) {
  Call& call = *attempt.call;
  Node& node = *attempt.node;
  const nanoseconds took = now - attempt.sent_at;
  const nanoseconds usual = UsualReadTime(node, node);
  if (!IsCount(call)) limiter_.OnReadEnded(took, usual, now);
  Node* const first = call.route.raced_from;
  if (first == nullptr) return nullptr;
  if (!IsCount(call)) limiter_.OnRaceWasSlow(took, usual);
  AbandonOtherAttempts(attempt, ErrorCode::kCancelled, "another node answered first");
  call.SetUnrouted();
  call.route.last_node = &node;
  if (IsSameMember(*first, node)) return nullptr;
  QUORATE_CLIENT_SITUATION("client-race-won");
  limiter_.OnRaceWon();
  return first;
}

// This costs no request, so it also leaves a sick node while the limiter allows no race in time.
Node* ReadRacer::OnTimedOut(const CallAttempt& attempt, TimePoint now) {
  const Call& call = *attempt.call;
  const bool raced = call.route.raced_from != nullptr;
  Node& node = raced ? *call.route.raced_from : *attempt.node;
  const Node* const other = ChooseRival(call, now);
  const nanoseconds usual = UsualReadTime(node, other != nullptr ? *other : node);
  const nanoseconds waited = now - attempt.sent_at;
  if (!raced && (other == nullptr || waited < usual || IsCount(call))) return nullptr;
  limiter_.OnReadEnded(waited, usual, now);
  return &node;
}

}  // namespace quorate::internal
