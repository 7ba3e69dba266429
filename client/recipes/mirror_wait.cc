// Waiting for a mirror's initial load, or for a token.
//
// The mirror's watch stays silent after a write outside its range. A waiter therefore sends a
// probe: a second watch, which the node answers as soon as it has reached the token. Cancelling the
// mirror's own watch instead would leave an abandoned request on the node for each wait.
//
// A watch cannot tell a lagging node from a quiet range. A longer wait therefore also sends one
// read that needs the token. If another node wins its race, the client's watches move there.
#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "client/common/situation.h"
#include "client/common/timed_wait.h"
#include "client/core/core.h"
#include "client/recipes/calls.h"
#include "client/recipes/composed_operation.h"
#include "client/recipes/mirror_state.h"
#include "client/types/durations.h"
#include "client/types/errors.h"
#include "client/types/seen.h"

namespace quorate {

using std::chrono::milliseconds;

namespace internal {
namespace {

// A stopped loop cannot wake a waiter, which therefore checks this often whether the mirror has
// ended.
constexpr milliseconds kMirrorEndCheck{50};
// A write inside the range usually arrives within the first pause, and then needs no probe. The
// pause doubles, so that waiters add little load while the mirror lags.
constexpr milliseconds kFirstMirrorProbePause{1};
constexpr milliseconds kMaxMirrorProbePause{200};
// A probe may outlive its waiter, so the node holds it only for the shortest quiet time.
constexpr milliseconds kMirrorProbeQuiet{100};

// One wait for a token. The mirror's mutex guards the members that change.
class MirrorWaiter : public std::enable_shared_from_this<MirrorWaiter> {
 public:
  // The waiter shares the state but not the handle, so a probe does not keep the mirror running.
  // An asynchronous wait has a `slot` that may end it early, and is woken by `on_probe_ended`.
  MirrorWaiter(Mirror::State& state, const Token& token, milliseconds time, Cancellation slot = {},
               std::function<void()> on_probe_ended = {})
      : state_(state.shared_from_this()),
        token_(token),
        deadline_(Clock::now() + ClampWait(time)),
        slot_(std::move(slot)),
        on_probe_ended_(std::move(on_probe_ended)) {}

  Result<Token> Wait() {
    for (;;) {
      if (std::optional<Result<Token>> outcome = Outcome()) return *std::move(outcome);
      if (state_->loop->OnLoopThread()) {
        return std::unexpected(InvalidError(
            "Mirror::WaitFor() would block the client's loop: use Client::AsyncWaitFor()"));
      }
      SendDueCalls();
      Sleep();
    }
  }

  // Returns nothing while the wait must continue.
  std::optional<Result<Token>> Outcome() const {
    const auto fail = [](Error error) { return Result<Token>(std::unexpect, std::move(error)); };
    const Mirror::State& state = *state_;
    const ForkSafeLock lock(state.mutex);
    if (IsIncludedIn(state.at)) return Result<Token>(state.at);
    if (state.owner->inherited()) return fail(InheritedClientError());
    if (!state.at && state.rejection) return fail(*state.rejection);  // probes need a loaded copy
    if (state.stopped()) {
      return fail(MakeError(ErrorCode::kClosed, ErrorClass::kFinal,
                            "the mirror stopped before it reached the token"));
    }
    if (failure_) return fail(*failure_);
    if (Clock::now() < deadline_) return std::nullopt;
    return fail(MakeError(ErrorCode::kDeadline, ErrorClass::kNotExecuted,
                          "the mirror is at index " + std::to_string(state.at.index) +
                              " and has not reached the token with index " +
                              std::to_string(token_.index) +
                              (state.error.empty() ? "" : ": " + state.error),
                          state.at.index, token_.index));
  }

  void SendDueCalls() {
    if (const Token from = BeginProbeIfDue()) {
      state_->loop->Post([self = shared_from_this(), from] { self->SendProbe(from); });
    }
    if (Clock::now() >= read_at_) {
      read_at_ = TimePoint::max();
      state_->loop->Post([self = shared_from_this()] { self->SendRead(); });
    }
  }

  // The time at which the deadline or the next call is due.
  TimePoint WakeTime(bool loaded) const {
    return loaded ? std::min({deadline_, probe_at_, read_at_}) : deadline_;
  }

 private:
  bool IsIncludedIn(const Token& at) const {
    return at && (!token_ || (SameHistory(at, token_) && at.index >= token_.index));
  }

  // Returns the start of the probe, or an empty token. If the incarnations differ, either the copy
  // or the token is outdated, and a probe from the token shows which.
  Token BeginProbeIfDue() {
    const Mirror::State& state = *state_;
    const ForkSafeLock lock(state.mutex);
    if (!state.at || IsIncludedIn(state.at) || Clock::now() < probe_at_) return {};
    probe_at_ = TimePoint::max();
    return SameHistory(state.at, token_) ? state.at : token_;
  }

  void Sleep() const {
    const Mirror::State& state = *state_;
    const MutexLock lock(state.mutex);  // A long wait must not delay a fork.
    if (IsIncludedIn(state.at) || failure_) return;
    const TimePoint wake = WakeTime(static_cast<bool>(state.at));
    WaitUntil(state.updated, state.mutex.native(),
              std::min<TimePoint>(wake, Clock::now() + kMirrorEndCheck));
  }

  void SendProbe(const Token& from) {
    const std::shared_ptr<Core> core = state_->core.lock();
    if (core == nullptr) return;
    CallPtr probe = Calls::MakeNextChanges(state_->range, {.from = from,
                                                           .quiet = kMirrorProbeQuiet,
                                                           .cancellation = state_->stop,
                                                           .max_age = state_->max_age,
                                                           .answer_at = token_.index});
    probe->watch().PreferReload();
    probe->handler =
        Handler<ChangePage>([self = shared_from_this(), from](const Result<ChangePage>& page) {
          const bool advanced = self->OnProbeEnded(from, page);
          self->state_->WakeWaiters(advanced ? page->next.index : 0);
          if (self->on_probe_ended_) self->on_probe_ended_();
        });
    core->Submit(std::move(probe));
  }

  void SendRead() const {
    const std::shared_ptr<Core> core = state_->core.lock();
    if (core == nullptr || !token_) return;
    const milliseconds left = std::max(TimeUntil(deadline_), milliseconds(1));
    auto options = ScanOptions().Level(AtLeast(token_)).SessionGuarantees(false).Timeout(left);
    options.Limit(1).KeysOnly().SinglePage().Cancellation(state_->stop);
    Submit(core, Calls::MakeScan(state_->range, options),
           Handler<ScanPage>([](const Result<ScanPage>& /*page*/) {}), slot_);
  }

  // Returns true if the copy now includes the page's position. Only the mirror's own watch applies
  // changes, and recovers from errors.
  bool OnProbeEnded(const Token& from, const Result<ChangePage>& page) {
    Mirror::State& state = *state_;
    const ForkSafeLock lock(state.mutex);
    pause_ = std::min(2 * pause_, kMaxMirrorProbePause);
    probe_at_ = Clock::now() + pause_;
    if (!page) {
      const ErrorCode code = page.error().code;
      const bool foreign = code == ErrorCode::kDiverged && from == token_;
      if (foreign || code == ErrorCode::kDenied) failure_ = page.error();
      return false;
    }
    const bool continues_copy = SameHistory(state.at, from) && state.at.index >= from.index;
    if (!page->changes.empty() || !continues_copy || state.stopped()) return false;
    QUORATE_CLIENT_SITUATION("client-mirror-probed");
    state.at = Later(state.at, page->next);
    return true;
  }

  const std::shared_ptr<Mirror::State> state_;
  const Token token_;
  const TimePoint deadline_;
  const Cancellation slot_;
  const std::function<void()> on_probe_ended_;
  milliseconds pause_ = kFirstMirrorProbePause;
  TimePoint probe_at_ = Clock::now() + pause_;        // the maximum while a probe is outstanding
  TimePoint read_at_ = Clock::now() + kMinRaceDelay;  // for the waiting thread alone
  std::optional<Error> failure_;
};

// Drives a MirrorWaiter on the loop. It sleeps on a timer, whose cancellation wakes it. Only that
// timer's handler owns the operation, so a probe does not keep the completion handler alive.
class MirrorWaitOperation final : public ComposedOperation<Token> {
 public:
  MirrorWaitOperation(std::weak_ptr<Core> core, Mirror::State& state, const Token& token,
                      milliseconds time)
      : core_(std::move(core)), state_(state.shared_from_this()), token_(token), time_(time) {}
  ~MirrorWaitOperation() override {
    if (!timer_) return;
    const ForkSafeLock lock(state_->mutex);
    state_->timers.erase(registration_);
  }

  void UseSlot(const Cancellation& slot) override { slot_ = slot; }

 private:
  std::shared_ptr<MirrorWaitOperation> Self() {
    return std::static_pointer_cast<MirrorWaitOperation>(shared_from_this());
  }

  void Start() override {
    const std::shared_ptr<Core> core = core_.lock();  // The caller has a reference.
    if (core->inherited()) return Finish(std::unexpected(InheritedClientError()));
    if (core->loop_handle() != state_->loop) {
      return core->strand().Post([self = Self()] {
        self->Finish(std::unexpected(InvalidError("the mirror belongs to another client")));
      });
    }
    const std::weak_ptr<MirrorWaitOperation> weak = Self();
    waiter_ = std::make_shared<MirrorWaiter>(*state_, token_, time_, slot_, [weak] {
      if (const auto self = weak.lock()) self->timer_->cancel();
    });
    {
      const ForkSafeLock lock(state_->mutex);
      timer_.emplace(core->strand().executor());
      registration_ = state_->timers.emplace(token_.index, &*timer_);
    }
    on_cancel_.emplace(slot_.stop_token(), [weak, loop = state_->loop] {
      loop->Post([weak] {
        if (const auto self = weak.lock()) self->OnCancelled();
      });
    });
    core->strand().Post([self = Self()] { self->Step(); });
  }

  void Step() {
    if (std::optional<Result<Token>> outcome = waiter_->Outcome()) {
      return Finish(*std::move(outcome));
    }
    if (cancelled_) {
      return Finish(std::unexpected(
          MakeError(ErrorCode::kCancelled, ErrorClass::kFinal, "the wait was cancelled")));
    }
    waiter_->SendDueCalls();
    timer_->expires_at(waiter_->WakeTime(IsLoaded()));
    timer_->async_wait([self = Self()](const boost::system::error_code& /*why*/) { self->Step(); });
  }

  bool IsLoaded() const {
    const ForkSafeLock lock(state_->mutex);
    return static_cast<bool>(state_->at);
  }

  void OnCancelled() {
    cancelled_ = true;
    timer_->cancel();
  }

  void Finish(Result<Token> result) {
    const CallbackScope scope;  // Other operations complete within the handler of a call.
    Complete(std::move(result));
  }

  const std::weak_ptr<Core> core_;
  const std::shared_ptr<Mirror::State> state_;
  const Token token_;
  const milliseconds time_;
  Cancellation slot_;
  std::shared_ptr<MirrorWaiter> waiter_;
  std::optional<boost::asio::steady_timer> timer_;
  Mirror::State::Timers::iterator registration_;  // valid if there is a timer
  bool cancelled_ = false;
  std::optional<std::stop_callback<std::function<void()>>> on_cancel_;
};

}  // namespace
}  // namespace internal

internal::ComposedOperationPtr<Token> Client::MakeMirrorWait(const quorate::Mirror& mirror,
                                                             const Token& position,
                                                             milliseconds time) const {
  return std::make_shared<internal::MirrorWaitOperation>(core_, *mirror.state_, position, time);
}

bool Mirror::Wait(milliseconds time) const {
  const State& state = *state_;
  if (at()) return true;
  if (state.owner->inherited()) return false;
  const milliseconds limit = internal::ClampWait(time);
  if (time > limit && state.loop->OnLoopThread()) return false;  // it would block the load forever
  const auto deadline = internal::Clock::now() + limit;
  const MutexLock lock(state.mutex);  // A long wait must not delay a fork.
  while (!state.at && !state.stopped()) {
    const milliseconds left = internal::TimeUntil(deadline);
    if (left.count() <= 0) break;
    WaitUntil(state.updated, state.mutex.native(),
              internal::Clock::now() + std::min(left, internal::kMirrorEndCheck));
  }
  return static_cast<bool>(state.at);
}

Result<Token> Mirror::WaitFor(const Token& token, milliseconds time) const {
  return std::make_shared<internal::MirrorWaiter>(*state_, token, time)->Wait();
}

}  // namespace quorate
