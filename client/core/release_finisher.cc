#include "client/core/release_finisher.h"

#include <chrono>
#include <utility>
#include <variant>
#include <vector>

#include "client/call/pending_releases.h"
#include "client/core/call_errors.h"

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

}  // namespace

bool ReleaseFinisher::Start(std::function<void()> done) {
  const std::vector<Call*> releases = scheduler_.Select(IsWorthFinishing);
  if (releases.empty()) return false;
  const TimePoint deadline = Clock::now() + kMaxReleaseTime;
  for (Call* call : releases) Detach(*call, deadline);
  timer_.expires_at(deadline);
  timer_.async_wait([done = std::move(done)](const boost::system::error_code& /*any*/) { done(); });
  return true;
}

// The application sees the call end like all others.
void ReleaseFinisher::Detach(Call& call, TimePoint deadline) {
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

// A session may be closed twice, and no caller is left who could try again.
bool ReleaseFinisher::Retry(Call& call, const Error& error) {
  const TimePoint retry_at = Clock::now() + kReleaseRetryDelay;
  if (!call.is(kCloseSession) || !error.maybe_applied() || retry_at >= call.times.deadline) {
    return false;
  }
  scheduler_.WakeAt(call, retry_at);
  return true;
}

}  // namespace quorate::internal
