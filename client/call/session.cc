#include "client/call/session.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <utility>

#include "client/call/call.h"
#include "client/call/loop_handle.h"
#include "client/common/situation.h"

namespace quorate {

namespace {

using internal::BootClock;
using internal::BootTime;
using internal::SessionState;
using std::chrono::nanoseconds;

bool PastSafety(const SessionState& session) {
  return BootClock::now().time_since_epoch().count() >= session.safe_until.load();
}

// Slightly before the cluster may end it: clocks differ in rate, and the caller needs a moment.
nanoseconds SafeTime(const SessionState& session) {
  return nanoseconds(session.options.ttl) / 20 * 19;
}

BootTime KeptAt(const SessionState& session) {
  return BootTime(nanoseconds(session.safe_until.load()) - SafeTime(session));
}

}  // namespace

std::uint64_t Session::id() const {
  return state_ == nullptr ? 0 : state_->id;
}

bool Session::lost() const {
  if (state_ == nullptr) return of_lock_;
  // Not only the flag: the timer that sets it is late where the machine slept or the loop is busy.
  const SessionState& kept = state_->share != nullptr ? *state_->share->session : *state_;
  return state_->lost || kept.lost || PastSafety(kept) || IsInherited(kept);
}

std::stop_token Session::stop_token() const {
  if (state_ != nullptr && !IsInherited(*state_)) return state_->stop->token();
  return lost() ? internal::StoppedToken() : std::stop_token();
}

void Session::RequestStop() const {
  if (state_ != nullptr && !IsInherited(*state_)) state_->stop->Stop();
}

void Session::StopAndWait() {
  // The running callback may release this handle itself.
  const internal::CallbackGatePtr gate = subscription_ != nullptr ? state_->gate : nullptr;
  if (gate != nullptr) gate->CloseAndWait(internal::WaitLimit::kNone);
  *this = {};
}

const std::shared_ptr<internal::SessionState>& StateOf(const Session& session) {
  return session.state_;
}

namespace internal {

// The pointer has a count of its own: what the client itself holds is no handle.
Session SessionState::Handle(std::shared_ptr<SessionState> state, std::shared_ptr<LoopHandle> loop,
                             std::shared_ptr<SessionState> shared) {
  SessionState* const session = state.get();
  session->loop = loop;
  session->stop = (shared != nullptr ? shared->stop : loop->stop_signal())->MakeFollower();
  auto unsubscribe = [gate = session->gate, stop = session->stop, loop](void* /*session*/) {
    if (!loop->inherited()) stop->Stop();
    if (gate != nullptr) gate->CloseAndWait(WaitLimit::kOneSecond);
  };
  Session handle(std::shared_ptr<SessionState>(
      session, [state = std::move(state), loop = std::move(loop),
                shared = std::move(shared)](SessionState*) mutable {
        loop->Abandon(std::move(state));
        shared.reset();  // The deleter itself lives as long as any weak_ptr.
      }));
  handle.subscription_ = std::shared_ptr<void>(session, std::move(unsubscribe));
  return handle;
}

bool IsInherited(const SessionState& session) {
  const auto loop = session.loop.lock();
  return loop != nullptr && loop->inherited();
}

void GuardWrites(SessionState& session, std::string key) {
  session.guard_key = std::move(key);
  session.guarded = true;
  session.waits_for_lock = false;
}

void MarkLost(const std::shared_ptr<SessionState>& session, std::string reason) {
  session->lost = true;
  if (const auto loop = session->loop.lock()) loop->ReportLockLost(session, std::move(reason));
}

// Numbers.

bool HasOutstandingWrites(const SessionState& session) {
  return !session.open.empty() || session.under_way != nullptr;
}

bool HasRoom(const SessionState& session) {
  if (session.options.ordered) return session.waiting.size() + 1 < kMaxPendingWrites;
  return session.open.size() < kMaxPendingWrites;
}

void Admit(SessionState& session, Call& call) {
  if (call.write.seq != 0) return;  // it repeats a write whose outcome is unknown
  if (!session.options.ordered) {
    call.write.seq = session.first_open + session.open.size();
    session.open.push_back(true);
  } else if (session.under_way == nullptr) {
    session.under_way = &call;
    call.write.seq = session.next_ordered;
  } else {
    call.SetQueued();
    session.waiting.push_back(&call);
  }
}

Call* Release(SessionState& session, Call& call, bool certainly_not_executed) {
  if (!session.options.ordered) {
    session.open[call.write.seq - session.first_open] = false;
    while (!session.open.empty() && !session.open.front()) {
      session.open.pop_front();
      ++session.first_open;
    }
    return nullptr;
  }
  if (call.queued()) {
    std::erase(session.waiting, &call);
    return nullptr;
  }
  session.next_ordered = call.write.seq + (certainly_not_executed ? 0 : 1);
  session.under_way = nullptr;
  if (session.waiting.empty()) return nullptr;
  Call* next = session.waiting.front();
  session.waiting.pop_front();
  next->SetUnrouted();
  next->write.seq = session.next_ordered;
  session.under_way = next;
  return next;
}

void LeaveSession(Call& call) {
  Release(*call.write.session, call, /*certainly_not_executed=*/true);
  std::get<WriteRequest>(call.request).command.resize(call.write.command_bytes);
  call.write.session = nullptr;
  call.write.seq = 0;
}

SessionRef RefFor(const SessionState& session, const Call& call) {
  const SessionState& lock = call.write.share != nullptr ? *call.write.share : session;
  return {.id = session.id,
          .seq = call.write.seq,
          .acked_below = session.options.ordered ? call.write.seq : session.first_open,
          .ordered = session.options.ordered,
          .incarnation = session.incarnation,
          .guard_key = lock.guarded ? std::string_view(lock.guard_key) : std::string_view(),
          .guard_revision = lock.guarded && lock.share ? lock.share->fencing_token.load() : 0};
}

// Life.

void SessionKeeper::Add(std::shared_ptr<SessionState> session, BootTime asked_at,
                        std::weak_ptr<void> guard) {
  guard_ = std::move(guard);
  session->safe_until = (asked_at + SafeTime(*session)).time_since_epoch().count();
  SessionState& added = *session;
  added.scheduled = sessions_.emplace(NextCheck(added), std::move(session));
  Arm();
}

void SessionKeeper::Answered(SessionState& session, BootTime first_sent) {
  const auto until = (first_sent + SafeTime(session)).time_since_epoch().count();
  if (until > session.safe_until) session.safe_until = until;
}

void SessionKeeper::Kept(SessionState& session, bool answered) {
  session.keeping = false;
  if (!answered) session.keep_again = BootClock::now() + nanoseconds(session.options.ttl) / 20;
  Reschedule(session);
  Arm();
}

void SessionKeeper::ScheduleReport(SessionState& session) {
  if (!session.scheduled || session.received.due() >= (*session.scheduled)->first) return;
  Reschedule(session);
  Arm();
}

void SessionKeeper::Lost(SessionState& session) {
  session.lost = true;
  Forget(session);
  boost::asio::post(timer_.get_executor(), [stop = session.stop] {
    const CallbackScope scope;
    stop->StopAll();
  });
  for (const auto& weak : session.shares) {
    if (const auto share = weak.lock()) Lost(*share);
  }
  if (!std::exchange(session.notify, false) || !session.options.on_lost) return;
  Callback<void()> on_lost = session.options.on_lost;
  AddGate(on_lost, session.gate);
  // Not from here: whoever found out is in the middle of something.
  boost::asio::post(timer_.get_executor(), std::move(on_lost));
}

void SessionKeeper::Abandoned(SessionState& session) {
  session.lost = true;
  session.notify = false;
  Forget(session);
}

void SessionKeeper::Closed(SessionState& session) {
  session.ended = true;
  if (session.gate != nullptr) session.gate->Close();
  Abandoned(session);
  for (const auto& weak : session.shares) {
    if (const auto share = weak.lock()) Closed(*share);
  }
}

void SessionKeeper::Reschedule(SessionState& session) {
  if (!session.scheduled) return;
  auto entry = sessions_.extract(*session.scheduled);
  entry.key() = NextCheck(session);
  session.scheduled = sessions_.insert(std::move(entry));
}

void SessionKeeper::Forget(SessionState& session) {
  if (const auto entry = std::exchange(session.scheduled, std::nullopt)) sessions_.erase(*entry);
}

void SessionKeeper::Stop() {
  timer_.cancel();
  while (!sessions_.empty()) Forget(*sessions_.begin()->second);
}

BootTime SessionKeeper::NextKeep(const SessionState& session) {
  if (session.keeping) return BootTime::max();
  return std::max(KeptAt(session) + nanoseconds(session.options.ttl) / 3, session.keep_again);
}

// What is to be done next for a session: keep it after a third of its time; while that is under
// way, and once it has failed for too long, tell its owner.
BootTime SessionKeeper::NextCheck(const SessionState& session) {
  const BootTime safe{nanoseconds(session.safe_until.load())};
  return std::min({NextKeep(session), session.received.due(), safe});
}

void SessionKeeper::Arm() {
  if (sessions_.empty()) return;
  const BootTime next = sessions_.begin()->first;
  if (next >= armed_for_) return;
  const BootTime now = BootClock::now();
  armed_for_ = std::min(next, now + kSuspendCheckInterval);
  timer_.expires_after(std::max(nanoseconds(0), armed_for_ - now));
  timer_.async_wait([this, guard = guard_](const boost::system::error_code& error) {
    const auto keep = guard.lock();
    if (keep && !error) OnTimer();
  });
}

void SessionKeeper::OnTimer() {
  armed_for_ = BootTime::max();
  const BootTime now = BootClock::now();
  std::vector<std::shared_ptr<SessionState>> due;  // a copy, because checks change the schedule
  for (const auto& [time, session] : sessions_) {
    if (time > now) break;
    due.push_back(session);
  }
  for (const auto& session : due) Check(session, now);
  Arm();
}

void SessionKeeper::Check(const std::shared_ptr<SessionState>& session, BootTime now) {
  if (PastSafety(*session)) {
    QUORATE_CLIENT_SITUATION("client-session-given-up");
    Lost(*session);
    give_up_(session);
  } else if (NextKeep(*session) <= now) {
    session->keeping = true;
    keep_(session);
  } else if (session->received.due() <= now) {
    report_(session);
  }
  Reschedule(*session);
}

}  // namespace internal
}  // namespace quorate
