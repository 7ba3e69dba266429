#include "client/recipes/lock_monitor.h"

#include <boost/asio/post.hpp>
#include <chrono>
#include <utility>

#include "client/common/situation.h"
#include "client/core/core.h"
#include "client/recipes/calls.h"
#include "client/recipes/key_follower.h"

namespace quorate::internal {

namespace {

constexpr std::chrono::milliseconds kFollowDelay{100};
constexpr std::chrono::milliseconds kHolderPollInterval{1000};

}  // namespace

LockMonitor::LockMonitor(const std::shared_ptr<Core>& core)
    : core_(core), client_gate_(core->callbacks().operations), timer_(core->strand().executor()) {}

void LockMonitor::Add(const Session& session, std::string key, std::uint64_t fencing_token) {
  HeldLock lock{.session = StateOf(session),
                .key = std::move(key),
                .revision = fencing_token,
                .follow_at = Clock::now() + kFollowDelay};
  boost::asio::post(timer_.get_executor(),
                    [self = shared_from_this(), lock = std::move(lock)]() mutable {
                      self->Schedule(std::move(lock));
                    });
}

void LockMonitor::ExecuteInBackground(CallPtr transaction) const {
  const std::shared_ptr<Core> core = core_.lock();
  if (core == nullptr) return;
  Submit<TransactionReply>(core, std::move(transaction),
                           [](const Result<TransactionReply>& /*reply*/) {});
}

void LockMonitor::Stop() {
  stopped_ = true;
  new_locks_.clear();
  timer_.cancel();
}

void LockMonitor::Schedule(HeldLock lock) {
  if (stopped_) return;
  new_locks_.push_back(std::move(lock));
  if (new_locks_.size() == 1) ArmTimer();
}

void LockMonitor::ArmTimer() {
  timer_.expires_at(new_locks_.front().follow_at);
  timer_.async_wait([self = shared_from_this()](const boost::system::error_code& error) {
    if (!error) self->OnTimer();
  });
}

void LockMonitor::OnTimer() {
  const TimePoint now = Clock::now();
  for (; !new_locks_.empty(); new_locks_.pop_front()) {
    const HeldLock& lock = new_locks_.front();
    if (lock.session.expired()) continue;
    if (lock.follow_at > now) return ArmTimer();
    Follow(lock);
  }
}

// Releasing the lock deletes its key, which ends the watch without a cancellation.
void LockMonitor::Follow(const HeldLock& lock) {
  const std::shared_ptr<Core> core = core_.lock();
  if (core == nullptr) return;
  const auto on_items = [self = shared_from_this(),
                         held = lock](const std::vector<Item>& items) mutable {
    return self->CheckKey(held, items);
  };
  const auto on_error = [weak = lock.session](const Error& error) {
    const auto session = weak.lock();
    return session != nullptr && !session->lost && !error.password_rejected();
  };
  Submit<Token>(core,
                MakeKeyFollower({.keys = {lock.key},
                                 .poll_interval = kHolderPollInterval,
                                 .on_items = on_items,
                                 .on_error = on_error}),
                [](const Result<Token>& /*ended*/) {});
}

bool LockMonitor::CheckKey(HeldLock& lock, const std::vector<Item>& items) const {
  const std::shared_ptr<SessionState> session = lock.session.lock();
  if (session == nullptr || session->lost) return false;
  if (items.empty()) {
    QUORATE_CLIENT_SITUATION("client-lock-deleted");
    MarkLost(session, "the lock was lost: its key was deleted");
    return false;
  }
  if (std::exchange(lock.revision, items.front().revision) == items.front().revision) return true;
  if (!session->rewrites_guard_key) {
    QUORATE_CLIENT_SITUATION("client-lock-overwritten");
    MarkLost(session, "the lock was lost: its key was overwritten");
    return false;
  }
  // The new value may be the holder's own. If it is not, the cluster rejects this write, which
  // marks the session as lost.
  CallPtr probe =
      Calls::MakeExecute({.then = {Change::Get(lock.key)}}, {.timeout = session->options.ttl});
  probe->write.session = session;
  ExecuteInBackground(std::move(probe));
  return true;
}

}  // namespace quorate::internal
