#include "client/core/attempt.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "client/call/commands.h"
#include "client/common/invariant.h"
#include "client/common/situation.h"
#include "client/core/explain.h"

namespace quorate::internal {

using std::chrono::milliseconds;

namespace {

// Enough for the reply of a nearby node that is busy.
constexpr milliseconds kMaxReplyMargin{50};

Validation<ErrorPtr> ValidateCursor(const Cursor& cursor, const Node& node) {
  const ScanCursors::Page* page = node.connection->cursors().Find(cursor.id);
  QUORATE_CLIENT_SITUATION_IF("client-page-repeated", page != nullptr && page->unanswered);
  if (page != nullptr) return {};
  return Rejected(MakeError(ErrorCode::kCursorExpired, ErrorClass::kFinal,
                            "the scan cursor was already used, or has expired: restart the scan"));
}

bool HasAttemptAt(const Call& call, const Node& node) {
  const auto is_there = [&node](const CallAttempt& attempt) { return attempt.node == &node; };
  return call.attempts.Find(is_there) != nullptr;
}

}  // namespace

Validation<ErrorPtr> ValidateDestination(const Call& call, const Node& node) {
  if (node.founding && call.endpoint.empty()) {
    return Rejected(MakeError(ErrorCode::kNoLeader, ErrorClass::kNotExecuted,
                              Name(node) + " is waiting for the cluster to bootstrap"));
  }
  if (call.continues_scan()) {
    const Cursor& cursor = std::get<ScanRequest>(call.request).cursor;
    if (auto valid = ValidateCursor(cursor, node); !valid) return valid;
  }
  const Connection& connection = *node.connection;
  if (connection.HasRoom(call.counted_bytes)) return {};
  return Rejected(
      MakeError(ErrorCode::kOverloaded, ErrorClass::kNotExecuted,
                Name(node) + " accepts at most " + std::to_string(connection.max_pending_bytes()) +
                    " bytes in flight on one connection",
                connection.held_bytes() + call.counted_bytes, connection.max_pending_bytes()));
}

// The node gets slightly less time than the call has left, so that the node's more specific error
// arrives before the call's own deadline.
milliseconds TimeoutForNode(const Call& call, const Node& node, TimePoint now) {
  const auto left = std::chrono::floor<milliseconds>(call.times.step_deadline - now);
  const auto travel = std::chrono::floor<milliseconds>(node.round_trip.value() * 9 / 8);
  const auto margin = std::max(std::min(left / 10, kMaxReplyMargin), std::min(left / 2, travel));
  const auto timeout = std::max(left - margin, milliseconds(1));
  return call.is_watch() ? std::min(timeout, call.watch().hold()) : timeout;
}

CallAttempt& PrepareAttempt(Call& call, Node& node, TimePoint now) {
  QUORATE_CLIENT_ASSERT(!call.in_flight() || call.route.raced_from != nullptr,
                        "only a race has several attempts");
  QUORATE_CLIENT_ASSERT(!HasAttemptAt(call, node),
                        "a call has at most one attempt on each connection");
  ++call.route.attempts;
  CallAttempt& attempt = call.attempts.Add(call);
  attempt.node = &node;
  attempt.sent_at = now;
  attempt.sent_at_boot_time = BootClock::now();
  WriteProgress& write = call.write;
  if (!call.was_sent()) write.first_sent = attempt.sent_at_boot_time;
  if (write.seq != 0) {
    // A fresh SessionRef lets the cluster drop the results that were acknowledged in the meantime.
    std::string& command = std::get<WriteRequest>(call.request).command;
    if (write.command_bytes == 0) write.command_bytes = command.size();
    command.resize(write.command_bytes);
    SessionRef session = RefFor(*write.session, call);
    session.reports_received = true;
    write.acked_below = session.acked_below;
    AppendSessionRef(command, session);
  }
  if (call.continues_scan()) {
    auto& scan = std::get<ScanRequest>(call.request);
    const ScanCursors::Page& page = node.connection->cursors().OnRequested(scan.cursor.id);
    scan.cursor_at_node = page.id_at_node;
    call.read.seen_before = page.seen_before;
  }
  auto* transfer = std::get_if<MoveLeaderRequest>(&call.request);
  if (transfer != nullptr && !call.route.retry.maybe_executed) transfer->from = node.id;
  RecordAttemptStart(attempt);
  return attempt;
}

CallAttempt EndAttempt(const CallAttempt& attempt) {
  const CallAttempt ended = attempt;
  ended.connection->Release(attempt);
  ended.call->SetUnrouted();
  ended.call->route.last_node = ended.node;
  return ended;
}

void AbandonOtherAttempts(const CallAttempt& kept, ErrorCode code, std::string_view detail) {
  Call& call = *kept.call;
  const auto is_other = [&kept](const CallAttempt& attempt) { return &attempt != &kept; };
  while (const CallAttempt* other = call.attempts.Find(is_other)) {
    CallAttempt ended = *other;
    ended.connection->Abandon(*other);
    RecordAttemptEnd(ended, code, detail);
    if (call.trace == nullptr) continue;
    const Error error = MakeError(code, ErrorClass::kNotExecuted, std::string(detail));
    call.trace->RecordRefusal(ended.node->id, error);
  }
}

void AbandonAttempts(Call& call) {
  constexpr std::string_view kDetail = "attempt abandoned";
  if (call.connecting()) call.SetUnrouted();
  if (!call.in_flight()) return;
  CallAttempt& latest = call.attempts.latest();
  AbandonOtherAttempts(latest, ErrorCode::kDeadline, kDetail);
  RecordAttemptEnd(latest, ErrorCode::kDeadline, kDetail);
  latest.connection->Abandon(latest);
}

void RememberRefusal(Call& call, Error refusal) {
  RouteProgress& route = call.route;
  if (refusal.age && (!route.best_age || *refusal.age < *route.best_age)) {
    route.best_age = refusal.age;
  }
  const Error* before = route.refusal.get();
  const bool worse = call.once_per_node() && before != nullptr && before->age &&
                     (!refusal.age || *refusal.age >= *before->age);
  if (!worse) route.refusal = std::make_unique<Error>(std::move(refusal));
}

}  // namespace quorate::internal
