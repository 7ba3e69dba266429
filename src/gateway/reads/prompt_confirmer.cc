#include "src/gateway/reads/prompt_confirmer.h"

#include <boost/asio/post.hpp>

#include "base/situation.h"

namespace quorate::gateway {
namespace {

// A node that lags would otherwise add its patience to every read.
constexpr std::chrono::seconds kPauseAfterSlowConfirmation{2};
// One confirmation may release hundreds of large reads. Other handlers run after this much of them.
constexpr std::chrono::milliseconds kMaxReleaseTurn{1};

}  // namespace

void PromptConfirmer::Confirm(Target target, Clock::time_point expires, Done done) {
  const Clock::time_point now = Clock::now();
  const bool impatient = target == Target::kAnyNode;
  if (impatient && (overdue_ > 0 || now < slow_until_)) return done(nullptr);
  QUORATE_SITUATION_IF("port-read-during-confirmation", !impatient_.empty());
  auto waiter = std::make_shared<Waiter>(Waiter{std::move(done), now + kPatience});
  if (impatient) impatient_.push_back(waiter);
  source_(expires, [weak = weak_from_this(), waiter](const Proof& proof) {
    if (const auto self = weak.lock()) self->OnConfirmed(*waiter, proof);
  });
  ArmTimer();
}

// The node's own measure leaves out the time that the confirmation waited for this thread.
void PromptConfirmer::OnConfirmed(Waiter& waiter, const Proof& proof) {
  if (proof != nullptr && proof->certificate.waited > kPatience) {
    slow_until_ = Clock::now() + kPauseAfterSlowConfirmation;
  }
  if (waiter.done == nullptr) {
    --overdue_;
    return;
  }
  Release(std::exchange(waiter.done, nullptr), proof);
  while (!impatient_.empty() && impatient_.front()->done == nullptr) impatient_.pop_front();
}

void PromptConfirmer::ReleaseOverdue() {
  const Clock::time_point now = Clock::now();
  for (; !impatient_.empty() && impatient_.front()->overdue <= now; impatient_.pop_front()) {
    Done done = std::exchange(impatient_.front()->done, nullptr);
    if (done == nullptr) continue;
    QUORATE_SITUATION("port-confirmation-overdue");
    ++overdue_;
    Release(std::move(done), nullptr);
  }
}

// The timer is not moved for each read, which would cost a system call.
// NOLINTBEGIN(misc-no-recursion): the handlers run later
void PromptConfirmer::ArmTimer() {
  if (impatient_.empty() || std::exchange(timer_armed_, true)) return;
  timer_.expires_at(impatient_.front()->overdue);
  timer_.async_wait([weak = weak_from_this()](const boost::system::error_code& /*error*/) {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->timer_armed_ = false;
    self->ReleaseOverdue();
    self->ArmTimer();
  });
}

void PromptConfirmer::Release(Done done, Proof proof) {
  released_.emplace_back(std::move(done), std::move(proof));
  if (released_.size() == 1) RunReleasedSoon();
}

void PromptConfirmer::RunReleasedSoon() {
  boost::asio::post(loop_, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->RunReleased();
  });
}

// A read stays in the queue while it runs, so that one which it releases starts no second turn.
void PromptConfirmer::RunReleased() {
  const Clock::time_point end = Clock::now() + kMaxReleaseTurn;
  do {
    const auto [done, proof] = std::move(released_.front());
    done(proof);
    released_.pop_front();
  } while (!released_.empty() && Clock::now() < end);
  if (!released_.empty()) RunReleasedSoon();
}
// NOLINTEND(misc-no-recursion)

}  // namespace quorate::gateway
