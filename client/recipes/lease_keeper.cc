// Keeps a lease alive in the background.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <stop_token>
#include <utility>

#include "client/call/stop_signal.h"
#include "client/common/situation.h"
#include "client/core/core.h"
#include "client/recipes/calls.h"
#include "client/recipes/composed_operation.h"
#include "client/types/boot_clock.h"
#include "quorate/lease.h"

namespace quorate {

using std::chrono::milliseconds;

namespace {

// Times are in milliseconds, because the longest TTL would overflow a time in nanoseconds.
milliseconds TimeSinceBoot() {
  return std::chrono::floor<milliseconds>(internal::BootClock::now().time_since_epoch());
}

}  // namespace

struct LeaseKeeper::State {
  explicit State(std::uint64_t lease) : id(lease) {}

  void CloseAndWait(internal::WaitLimit limit) const {
    gate->Close();
    stop.Cancel();
    if (!inherited()) ended->Stop();
    gate->Wait(limit);
  }

  bool inherited() const { return owner != nullptr && owner->inherited(); }

  // The keeper gives up slightly before the lease can expire, because clocks differ in rate.
  void OnRenewed(milliseconds sent, milliseconds ttl) { safe_until = sent + ttl / 20 * 19; }

  const std::uint64_t id;
  std::shared_ptr<const internal::OwningProcess> owner;  // null if the client was already gone
  std::shared_ptr<internal::StopSignal> ended = std::make_shared<internal::StopSignal>();
  const Cancellation stop = Cancellation::Make();
  const internal::CallbackGatePtr gate = std::make_shared<internal::CallbackGate>();
  std::atomic<milliseconds> safe_until{milliseconds(0)};  // as TimeSinceBoot()
};

std::uint64_t LeaseKeeper::id() const {
  return state_ == nullptr ? 0 : state_->id;
}

bool LeaseKeeper::lost() const {
  if (state_ == nullptr) return false;
  return state_->inherited() || TimeSinceBoot() >= state_->safe_until.load();
}

std::stop_token LeaseKeeper::stop_token() const {
  if (state_ == nullptr) return {};
  const bool renews = state_->owner != nullptr && !state_->inherited();
  return renews ? state_->ended->token() : internal::StoppedToken();
}

void LeaseKeeper::Stop() const {
  // The running callback may destroy this handle.
  if (const auto state = state_) state->CloseAndWait(internal::WaitLimit::kOneSecond);
}

void LeaseKeeper::StopAndWait() const {
  if (const auto state = state_) state->CloseAndWait(internal::WaitLimit::kNone);
}

namespace internal {
namespace {

constexpr milliseconds kMaxRenewalInterval = std::chrono::hours(1);
constexpr milliseconds kMaxRenewalBackoff{1000};

// Renews the lease until it is lost or stopped. Its result is not used.
class RenewalLoop final : public ComposedOperation<WriteReply> {
 public:
  RenewalLoop(const std::shared_ptr<LeaseKeeper::State>& state, LeaseKeeperOptions options,
              milliseconds sent, milliseconds ttl)
      : state_(state), options_(std::move(options)), sent_(sent), ttl_(ttl) {
    AddGate(options_.on_lost, state->gate);
  }

 private:
  void Start() override {
    const auto state = state_.lock();
    state != nullptr ? OnRenewed(*state) : Complete(WriteReply());
  }

  void OnRenewed(LeaseKeeper::State& state) {
    state.OnRenewed(sent_, ttl_);
    RenewAt(state, sent_ + std::min(ttl_ / 3, kMaxRenewalInterval));
  }

  void RenewAt(const LeaseKeeper::State& state, milliseconds time) {
    const milliseconds now = TimeSinceBoot();
    sent_ = std::max(time, now);
    const milliseconds timeout = std::max(state.safe_until.load() - now, milliseconds(1));
    CallPtr keep = Calls::MakeKeepLease(state.id, {.timeout = timeout, .cancellation = state.stop});
    keep->delay = sent_ - now;
    keep->persistent = true;
    keep->counts_suspend = true;
    SubmitStep(std::move(keep), &RenewalLoop::OnReply);
  }

  void OnReply(Result<LeaseReply> reply) {
    const auto state = state_.lock();
    if (state == nullptr || state->gate->closed() || (!reply && IsStopRequest(reply.error()))) {
      return Complete(WriteReply());
    }
    if (reply) {
      ttl_ = reply->ttl;
      return OnRenewed(*state);
    }
    const milliseconds retry_at = TimeSinceBoot() + std::min(ttl_ / 20, kMaxRenewalBackoff);
    if (!IsPermanent(reply.error()) && retry_at < state->safe_until.load()) {
      return RenewAt(*state, retry_at);
    }
    QUORATE_CLIENT_SITUATION_IF("client-lease-given-up", !IsPermanent(reply.error()));
    QUORATE_CLIENT_SITUATION_IF("client-lease-ended", IsPermanent(reply.error()));
    state->safe_until = milliseconds(0);
    state->ended->Stop();
    if (options_.on_lost) RunCallback([&] { options_.on_lost(reply.error()); });
    Complete(WriteReply());
  }

  const std::weak_ptr<LeaseKeeper::State> state_;
  LeaseKeeperOptions options_;
  milliseconds sent_;  // the latest keep-alive was not sent before this time
  milliseconds ttl_;
};

// Sends the first keep-alive, whose reply has the TTL.
class FirstRenewal final : public ComposedOperation<LeaseKeeper> {
 public:
  FirstRenewal(std::weak_ptr<Core> core, std::uint64_t id, LeaseKeeperOptions options)
      : core_(std::move(core)), id_(id), options_(std::move(options)) {}

 private:
  void Start() override {
    sent_ = TimeSinceBoot();
    SubmitStep(Calls::MakeKeepLease(id_, {.timeout = options_.timeout}), &FirstRenewal::OnReply);
  }

  void OnReply(Result<LeaseReply> reply) {
    if (!reply) return Complete(std::unexpected(std::move(reply.error())));
    // The reply to a slow keep-alive, as during an election, says little about the time left.
    if (TimeSinceBoot() - sent_ > reply->ttl / 2 && ++slow_replies_ < kMaxSlowReplies)
      return Start();
    auto state = std::make_shared<LeaseKeeper::State>(id_);
    if (const std::shared_ptr<Core> core = core_.lock()) {
      state->owner = core->owner();
      state->ended = core->loop_handle()->stop_signal()->MakeFollower();
      Submit<WriteReply>(core, std::make_shared<RenewalLoop>(state, options_, sent_, reply->ttl),
                         [](const Result<WriteReply>& /*ended*/) {});
    }
    Complete(LeaseKeeper(MakeHandle(state)));
  }

  static constexpr int kMaxSlowReplies = 2;

  const std::weak_ptr<Core> core_;
  const std::uint64_t id_;
  const LeaseKeeperOptions options_;
  milliseconds sent_{0};
  int slow_replies_ = 0;
};

}  // namespace
}  // namespace internal

internal::ComposedOperationPtr<LeaseKeeper> AsyncLeaseCalls::MakeLeaseKeeper(
    std::uint64_t id, const LeaseKeeperOptions& o) const {
  return std::make_shared<internal::FirstRenewal>(core_, id, o);
}

}  // namespace quorate
