#include "client/testing/faults/injector.h"

#include <algorithm>
#include <utility>

#include "client/common/fnv.h"

namespace quorate::testing::internal {
namespace {

constexpr std::size_t kMaxRecordedCalls = 100'000;
constexpr std::chrono::milliseconds kMaxLateness{300};
constexpr std::chrono::milliseconds kWatchDelay{300};
// For another client to take the lock of a paused holder, and to work with it.
constexpr std::chrono::milliseconds kHandover{400};

// Long numbers, such as UUIDs, times and lease IDs, differ between runs.
std::string WithoutLongNumbers(std::string_view key) {
  constexpr std::size_t kMaxDigits = 4;
  std::string rest;
  while (!key.empty()) {
    const std::string_view number = key.substr(0, key.find_first_not_of("0123456789abcdefABCDEF-"));
    if (number.size() <= kMaxDigits) rest += number;
    rest += key.substr(number.size(), 1);
    key.remove_prefix(std::min(number.size() + 1, key.size()));
  }
  return rest;
}

}  // namespace

std::vector<Fault> RunRecord::Faults() const {
  std::vector<Fault> faults;
  for (const CallRecord& call : calls) {
    if (call.fault) faults.push_back(*call.fault);
  }
  return faults;
}

void Injector::Start(FaultPlan plan) {
  if (const Result<HistoryPage> now = cluster_.ReadHistory()) {
    staleness_.RaiseAllFloors(now->certificate.applied_index);
  }
  const std::lock_guard lock(mutex_);
  plan_ = std::move(plan);
  started_ = Clock::now();
}

void Injector::Stop() {
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  changed_.notify_all();
}

RunRecord Injector::Record() const {
  const std::lock_guard lock(mutex_);
  RunRecord run{.calls = {}, .candidates = candidates_};
  for (const std::shared_ptr<CallRecord>& call : calls_) run.calls.push_back(*call);
  return run;
}

void Injector::SetLoseNextReply(bool lose) {
  const std::lock_guard lock(mutex_);
  lose_next_reply_ = lose;
}

bool Injector::treats_strong_reads_as_weak() const {
  const std::lock_guard lock(mutex_);
  return plan_ && plan_->treats_strong_reads_as_weak;
}

std::uint32_t Injector::Add(const CallText& text, bool is_minor, ActiveCall& call) {
  const std::lock_guard lock(mutex_);
  if (!plan_ || text.client.starts_with(kExemptClient)) return 0;
  if (calls_.size() >= 2 * kMaxRecordedCalls) {
    const auto recent = calls_.end() - kMaxRecordedCalls;
    calls_.erase(
        std::remove_if(calls_.begin(), recent, [](const auto& one) { return !one->fault; }),
        recent);
  }
  call.record = calls_.emplace_back(std::make_shared<CallRecord>(
      CallRecord{.at = Clock::now() - started_, .text = text, .is_minor = is_minor}));
  call.record->text.key = Printable(text.key);
  const std::uint64_t name = Fnv1a64(text.operation + ' ' + WithoutLongNumbers(text.key));
  return Fnv1a32(std::to_string(name) + '#' + std::to_string(++counts_[name]));
}

void Injector::ChooseFault(std::initializer_list<FaultKind> kinds, std::uint32_t name,
                           ActiveCall& call) {
  const std::lock_guard lock(mutex_);
  if (!plan_ || call.record == nullptr) return;
  for (const FaultKind kind : kinds) {
    const std::uint64_t number = ++candidates_[kind];
    if (!call.fault) call.record->fault = call.fault = plan_->Choose(kind, name, number);
  }
}

bool Injector::Considers(FaultKind kind) const {
  const std::lock_guard lock(mutex_);
  return plan_ && plan_->MayHave(kind);
}

bool Injector::Sleep(Clock::duration time) {
  std::unique_lock lock(mutex_);
  return !changed_.wait_for(lock, time, [this] { return stopped_; });
}

// Writes.

ActiveCall Injector::BeginWrite(const WriteCall& write) {
  ActiveCall call;
  {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return stopped_ || !paused_ || !paused_->IsRenewedBy(write); });
  }
  const std::uint32_t name = Add(write.text, write.role != WriteCall::Role::kOwn, call);
  for (const std::string& key : write.ttl_keys) staleness_.NoteTtl(key);
  if (call.record == nullptr) return call;
  const std::optional<Holder> holder = holders_.FindFor(write);
  if (holder) ChooseFault({FaultKind::kPause}, name, call);
  if (write.role != WriteCall::Role::kKeepAlive) {
    ChooseFault({FaultKind::kLostReply, FaultKind::kLate, FaultKind::kLostRequest}, name, call);
  }
  if (holder && call.Has(FaultKind::kPause)) Pause(*holder);
  if (call.Has(FaultKind::kLostRequest)) SetResult(call, "not executed");
  return call;
}

void Injector::AwaitEndOfPause() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return stopped_ || !paused_; });
}

void Injector::Pause(const Holder& holder) {
  std::unique_lock lock(mutex_);
  paused_ = holder;
  lock.unlock();
  holders_.End(holder, [this](Clock::duration time) { return Sleep(time); });
  lock.lock();
  paused_ =
      Holder{.key = {}, .session = holder.session, .lease = holder.lease};  // The key is free.
  changed_.notify_all();
  changed_.wait_for(lock, kHandover, [this] { return stopped_; });
  paused_.reset();
  changed_.notify_all();
}

// A late write follows the program's next one to three writes, which may include its retry.
bool Injector::AwaitDelivery(ActiveCall& call) {
  if (call.fault && call.fault->kind == FaultKind::kLate) {
    std::unique_lock lock(mutex_);
    const std::uint64_t turn = ended_writes_ + 1 + call.fault->variant % 3;
    changed_.wait_for(lock, kMaxLateness, [&] { return stopped_ || ended_writes_ >= turn; });
  }
  call.sent = Clock::now();
  return !call.Has(FaultKind::kLostRequest);
}

bool Injector::EndWrite(const ActiveCall& call, const WriteCall& write,
                        const WriteOutcome& outcome) {
  if (call.record == nullptr) {
    staleness_.RaiseAllFloors(outcome.index);
  } else {
    if (outcome.index != 0) staleness_.AddAnchor(call.sent, outcome.index - 1);
    holders_.OnWrite(write, outcome);
  }
  const std::lock_guard lock(mutex_);
  if (call.record != nullptr) call.record->result = outcome.text;
  if (outcome.executed && write.role == WriteCall::Role::kOwn) {
    ++ended_writes_;
    changed_.notify_all();
    if (std::exchange(lose_next_reply_, false)) return false;
  }
  return !call.Has(FaultKind::kLostReply) && !call.Has(FaultKind::kLate);
}

// Reads and watches.

std::optional<PastState> Injector::BeginRead(const ReadCall& read, int endpoint, ActiveCall& call) {
  const std::uint32_t name = Add(read.text, /*is_minor=*/false, call);
  if (call.record == nullptr || !read.is_weak) return std::nullopt;
  const std::optional<PastState> state = staleness_.StateFor(read, endpoint, [&] {
    ChooseFault({FaultKind::kStale}, name, call);
    return call.fault ? std::optional(call.fault->variant) : std::nullopt;
  });
  return Considers(FaultKind::kStale) ? state : std::nullopt;
}

void Injector::SetResult(const ActiveCall& call, std::string result) {
  const std::lock_guard lock(mutex_);
  if (call.record != nullptr) call.record->result = std::move(result);
}

ActiveCall Injector::BeginWatchEvent(const CallText& text, std::string result) {
  ActiveCall call;
  const std::uint32_t name = Add(text, /*is_minor=*/false, call);
  ChooseFault({FaultKind::kDelayedWatch, FaultKind::kBrokenWatch}, name, call);
  SetResult(call, std::move(result));
  return call;
}

void Injector::AwaitWatchDelay() {
  Sleep(kWatchDelay);
}

}  // namespace quorate::testing::internal
