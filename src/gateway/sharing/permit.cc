#include "src/gateway/sharing/permit.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <optional>

namespace quorate::gateway {
namespace {

// A smaller reply almost always finds room, so no request waits for it on a guess.
constexpr std::size_t kSmallExpectedBytes = 16 << 10;
// The memory of a request without its messages, which its port has charged.
constexpr std::size_t kRequestStateBytes = 3 << 10;
// A connection with this much unsent output reads more slowly than it asks.
constexpr std::size_t kBacklogBytes = 256 << 10;

}  // namespace

bool TryChargeRequest(memory::Charge& charge, std::size_t bytes) {
  if (bytes > kRequestStateBytes) return charge.TryResize(bytes);
  charge.Resize(bytes);
  return true;
}

bool Permit::SetPlan(const Lanes& lanes, const CallPlan& plan) {
  lanes_ = &lanes;
  plan_ = plan;
  plan_.demand.starts_slowly = plan.demand.writes && plan.demand.returns_values &&
                               !request_.account->Allows({memory::Purpose::kResultBurst});
  return TryChargeRequest(memory_, plan.memory_bytes);
}

bool Permit::TryStart() {
  if (lanes_ == nullptr) return true;
  std::optional<Admission> admission = lanes_->TryStart(request_.sender(), plan_);
  return admission && Enter(*std::move(admission));
}

// Returns false, and gives up the turn, if the request must first wait for memory.
bool Permit::Enter(Admission admission) {
  plan_.lane = admission.lane;
  plan_.is_strong_read = false;  // a further attempt reads at the level of this one
  if (admission.confirmed) confirmed_ = std::move(admission.confirmed);
  if (plan_.demand.returns_values) {
    if (needed_bytes_ == 0 && !ReserveExpectedReply()) return false;
    if (plan_.demand.writes) ReserveSpareMemory();
  }
  turn_ = std::move(admission.turn);
  return true;
}

// A guess must not make a small request wait behind other connections, or take scarce memory from
// them. Only a connection that is already behind waits for it, because its results would be
// dropped.
bool Permit::ReserveExpectedReply() {
  const std::size_t expected = CallWindow::ExpectedReply(*request_.usage, plan_.demand);
  const std::size_t bytes = plan_.demand.writes ? MemoryForResult(WithMargin(expected)) : expected;
  if (bytes <= reserved_bytes()) return true;
  const bool is_small = bytes < kSmallExpectedBytes;
  if (is_small && !plan_.demand.writes) return true;
  const memory::Account& account = *request_.account;
  const bool is_behind = request_.usage->unsent_bytes >= kBacklogBytes ||
                         (plan_.demand.writes && account.has_waiters());
  if (!is_small && !is_behind && !account.Allows({memory::Purpose::kGuessedReply})) return true;
  if (TryReserve(bytes) || is_small || !is_behind) return true;
  needed_bytes_ = bytes;
  return false;
}

void Permit::ReserveSpareMemory() {
  const std::size_t spare = std::min(request_.account->BudgetFor(memory::Budget::kSpareResult),
                                     ConnectionUsage::kMaxReplyBytes * plan_.expansion);
  memory_.Resize(std::max(memory_.bytes(), spare));
}

std::size_t Permit::MemoryForResult(std::size_t bytes) const {
  return std::min(bytes * plan_.expansion,
                  request_.account->BudgetFor(memory::Budget::kExpectedResult));
}

// NOLINTBEGIN(misc-no-recursion): the handlers run later
void Permit::Wait(Next next) {
  if (needed_bytes_ > memory_.bytes()) return WaitForMemory(WaitDeadline(), std::move(next));
  WaitForTurn(WaitDeadline(), std::move(next));
}

void Permit::Repeat(std::size_t bytes, Next next) {
  LeaveLane(plan_.demand.writes ? bytes / plan_.expansion : bytes);
  if (EndIfAbandoned()) return;
  const Clock::time_point expires = WaitDeadline();
  needed_bytes_ = std::max(bytes, plan_.memory_bytes);
  if (!memory_.TryReserve(needed_bytes_)) return WaitForMemory(expires, std::move(next));
  boost::asio::post(loop_, [this, expires, next = std::move(next)]() mutable {
    if (!cancelled_) StartOrWait(expires, std::move(next));
  });
}

void Permit::StartOrWait(Clock::time_point expires, Next next) {
  if (TryStart()) return Resume(next);
  WaitForTurn(expires, std::move(next));
}

void Permit::WaitForTurn(Clock::time_point expires, Next next) {
  BeginWait(request_.waits.queue);
  lanes_->Wait(request_.sender(), plan_, expires,
               [this, expires, next = std::move(next)](std::optional<Admission> admission) mutable {
                 if (cancelled_) return;
                 EndWait();
                 if (!admission || Clock::now() > expires) return Reject(Rejection::kNoTurn);
                 if (Enter(*std::move(admission))) return Resume(next);
                 WaitForMemory(expires, std::move(next));
               });
}

void Permit::WaitForMemory(Clock::time_point expires, Next next) {
  Acquire({request_.account, needed_bytes_ - KeptBytes(), expires},
          [this, expires, next = std::move(next)](std::optional<memory::Charge> charge) mutable {
            if (!charge) return Reject(Rejection::kNoReplyMemory);
            memory_.Merge(*std::move(charge));
            StartOrWait(expires, std::move(next));
          });
}
// NOLINTEND(misc-no-recursion)

void Permit::Resume(const Next& next) {
  if (!EndIfAbandoned()) next();
}

void Permit::Acquire(memory::Need need, memory::Acquired done) {
  if (cancelled_) return;
  memory_.Resize(KeptBytes());
  // A wait without a deadline must not fail.
  if (need.deadline != Clock::time_point::max()) need.kept_bytes = KeptBytes() + kRequestStateBytes;
  BeginWait(request_.waits.memory);
  ticket_ = memory::Acquire(loop_, std::move(need),
                            [this, done = std::move(done)](std::optional<memory::Charge> charge) {
                              EndWait();
                              done(std::move(charge));
                            });
}

// A request that is not in flight has only one copy.
std::size_t Permit::KeptBytes() const {
  return std::min(plan_.memory_bytes, plan_.demand.weight);
}

// A request in flight keeps its turn and its memory until the cluster has answered.
void Permit::Cancel() {
  cancelled_ = true;
  if (!is_waiting()) return;
  EndWait();
  memory_.Resize(0);
  ticket_.Cancel();
}

void Permit::BeginWait(Clock::duration& total) {
  wait_total_ = &total;
  wait_began_ = Clock::now();
}

void Permit::EndWait() {
  if (wait_total_ != nullptr) *std::exchange(wait_total_, nullptr) += Clock::now() - wait_began_;
}

}  // namespace quorate::gateway
