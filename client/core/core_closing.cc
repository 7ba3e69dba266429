// Closes a client. All handlers get kClosed at once, but pending releases continue briefly, so that
// a lock does not stay taken until its session expires.
#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>
#include <vector>

#include "client/call/pending_releases.h"
#include "client/core/core.h"

namespace quorate::internal {

namespace {

// Keeps a node that fails at once from being asked in a tight loop.
constexpr std::chrono::milliseconds kReleaseRetryDelay{100};

// A session that has ended holds no lock. One that was given up shows an outage of a whole TTL.
bool IsWorthFinishing(const Call& call) {
  if (!call.operation.releases || call.queued()) return false;
  const SessionState* session = call.write.session.get();
  return session == nullptr || !(session->ended || session->given_up);
}

Error ClosedBeforeReplyError(bool maybe_applied) {
  return MakeError(ErrorCode::kClosed, maybe_applied ? ErrorClass::kUnknown : ErrorClass::kFinal,
                   "the client was closed before a reply arrived");
}

}  // namespace

void Core::Close() {
  if (closed_) return;
  EndAbandonedSessions();
  // The loop may never run again, so buffered releases leave now.
  const auto is_sent_release = [](const Call& call) {
    return call.operation.releases && call.in_flight();
  };
  if (!scheduler_.Select(is_sent_release).empty()) pool_.FlushAll();
  closed_ = true;
  loop_handle_->Close();
  sessions_.Stop();
  members_.Stop();

  // A gateway limits its connections by closing clients, and its sessions only deduplicate writes.
  const auto releases =
      options_.gateway ? std::vector<Call*>() : scheduler_.Select(IsWorthFinishing);
  const TimePoint deadline = Clock::now() + kMaxReleaseTime;
  for (Call* call : releases) Detach(*call, deadline);
  FailAttachedCalls(/*connections_stay=*/!releases.empty());
  releases.empty() ? Disconnect() : DisconnectAfterReleases(deadline);
}

// The application sees the call end like all others.
void Core::Detach(Call& call, TimePoint deadline) {
  Error error = ClosedBeforeReplyError(/*maybe_applied=*/true);
  error.attempts = call.route.attempts;
  error.request_id = call.request_id;
  reporter_.OnCallEnded(call, call.route.last_node ? call.route.last_node->id : 0, &error);
  AnyHandler handler = std::move(call.handler);
  if (std::holds_alternative<Handler<LeaseReply>>(handler)) {
    call.handler = Handler<LeaseReply>([](const Result<LeaseReply>& /*ignored*/) {});
  } else {
    call.handler = Handler<WriteReply>([](const Result<WriteReply>& /*ignored*/) {});
  }
  strand_.Post([handler = std::move(handler), error = std::move(error)]() mutable {
    DeliverError(handler, std::move(error));
  });
  call.detached = true;
  call.persistent = false;  // it ends early if all nodes refuse connections
  call.times.deadline = call.times.step_deadline = deadline;
  scheduler_.WakeAt(call, call.times.wake);
}

void Core::FailAttachedCalls(bool connections_stay) {
  auto calls = scheduler_.Select([](const Call& call) { return !call.detached; });
  std::ranges::sort(calls, {}, [](const Call* call) { return call->times.started; });
  for (Call* call : calls) {
    const bool maybe_sent =
        call->in_flight() && (connections_stay || call->connection().MaybeSent(*call));
    Fail(*call, ClosedBeforeReplyError(call->has_effect() && maybe_sent));
  }
}

// The timer's handler keeps this object alive. The end of the last release cancels the timer.
void Core::DisconnectAfterReleases(TimePoint deadline) {
  loop_handle_->releases().SetPhase(PendingReleases::Phase::kClosing);
  release_timer_.expires_at(deadline);
  release_timer_.async_wait([self = shared_from_this()](const boost::system::error_code& /*any*/) {
    self->Disconnect();
  });
}

// A session may be closed twice, and no caller is left who could try again.
bool Core::RetryDetached(Call& call, const Error& error) {
  const TimePoint retry_at = Clock::now() + kReleaseRetryDelay;
  if (!call.is(kCloseSession) || !error.maybe_applied() || retry_at >= call.times.deadline) {
    return false;
  }
  scheduler_.WakeAt(call, retry_at);
  return true;
}

void Core::Disconnect() {
  while (!scheduler_.empty()) {
    Fail(scheduler_.earliest(), ClosedBeforeReplyError(/*maybe_applied=*/false));
  }
  scheduler_.StopTimer();
  pool_.CloseAll();
  loop_handle_->releases().SetPhase(PendingReleases::Phase::kClosed);
}

void Core::WaitForReleases() const {
  if (options_.gateway || loop().stopped() || loop().get_executor().running_in_this_thread())
    return;
  loop_handle_->releases().Wait();
}

void Core::DiscardHandlers() {
  if (closed_) return;
  for (Call* call : scheduler_.Select([](const Call&) { return true; })) call->handler = {};
}

}  // namespace quorate::internal
