#include "client/testing/faults/injector.h"

#include <algorithm>
#include <utility>

#include "client/testing/faults/notation.h"

namespace quorate::testing::internal {
namespace {

constexpr std::chrono::milliseconds kMaxLateness{300};
constexpr std::chrono::milliseconds kWatchDelay{300};
// Enough for another client to do its work, and less than the usual timeouts.
constexpr std::chrono::milliseconds kSlowCall{800};
// For another client to take the lock of a paused holder. A pause at a site allows kSlowCall.
constexpr std::chrono::milliseconds kSeededHandover{400};
// Outlasts the few quick retries of most libraries.
constexpr std::chrono::milliseconds kMinOutage{1500};
constexpr std::chrono::milliseconds kExpiryPollInterval{50};

// A library hides a fault that ends before its timeout. Longer timeouts would cost too much time.
Clock::duration TimeToOutlast(std::chrono::microseconds timeout) {
  constexpr std::chrono::seconds kMaxTimeout{10};
  constexpr std::chrono::milliseconds kMargin{200};
  if (timeout.count() == 0 || timeout > kMaxTimeout) return {};
  return timeout + kMargin;
}

bool IsRepeatOf(const CallText& first, const CallText& next) {
  return first.client == next.client && first.operation == next.operation &&
         first.key == next.key && first.facts.fingerprint == next.facts.fingerprint;
}

}  // namespace

void Injector::Start(FaultPlan plan, std::function<void()> kill) {
  if (const Result<HistoryPage> now = cluster_.ReadHistory()) {
    staleness_.RaiseAllFloors(now->certificate.applied_index);
  }
  const std::lock_guard lock(mutex_);
  log_ = CallLog(std::move(plan));
  kill_ = std::move(kill);
  started_ = true;
}

void Injector::Stop() {
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  changed_.notify_all();
}

RunRecord Injector::Record() const {
  const std::lock_guard lock(mutex_);
  return log_.Record();
}

void Injector::SetLoseNextReply(bool lose) {
  const std::lock_guard lock(mutex_);
  lose_next_reply_ = lose;
}

bool Injector::treats_strong_reads_as_weak() const {
  const std::lock_guard lock(mutex_);
  return log_.plan().treats_strong_reads_as_weak;
}

// Waits.

Clock::duration Injector::HeldTime() const {
  const std::lock_guard lock(mutex_);
  return excused_ - std::max(excused_until_ - Clock::now(), Clock::duration());
}

// Waits that overlap count once.
void Injector::ExcuseWaitOf(Clock::duration time) {
  const Clock::time_point now = Clock::now();
  const Clock::time_point from = std::max(now, excused_until_);
  excused_until_ = std::max(from, now + time);
  excused_ += excused_until_ - from;
}

bool Injector::Sleep(Clock::duration time) {
  constexpr std::chrono::milliseconds kWorkBetweenSleeps{50};
  std::unique_lock lock(mutex_);
  ExcuseWaitOf(time + kWorkBetweenSleeps);
  return !changed_.wait_for(lock, time, [this] { return stopped_; });
}

// All calls.

bool Injector::IsExempt(const CallText& text) const {
  const std::lock_guard lock(mutex_);
  return !started_ || text.client.starts_with(kExemptClient);
}

// The retries during an outage would fill the report.
ActiveCall Injector::Add(CallKind kind, const CallText& text, bool is_minor) {
  const bool fails = Clock::now() < outage_ends_;
  ActiveCall call{
      .record = log_.Add(text, is_minor || fails), .is_dropped = fails, .breaks_at_once = fails};
  call.record->kind = kind;
  return call;
}

template <typename Update>
void Injector::UpdateRecord(const ActiveCall& call, const Update& update) {
  const std::lock_guard lock(mutex_);
  if (call.record != nullptr) update(*call.record);
}

// A call that fails in an outage gets no fault of its own.
void Injector::Offer(std::initializer_list<FaultKind> kinds, ActiveCall& call, bool to_seeds) {
  if (call.is_dropped) return;
  for (const FaultKind kind : kinds) log_.Offer(*call.record, {kind}, to_seeds);
  call.fault = call.record->fault;
}

// Translates the faults that act before a request reaches the node.
void Injector::PrepareRequest(std::chrono::microseconds timeout, ActiveCall& call) {
  if (!call.fault) return;
  if (call.Has(FaultKind::kSlow)) {
    call.wait = [this] { Sleep(kSlowCall); };
  } else if (call.Has(FaultKind::kLate)) {
    call.breaks_at_once = true;
    call.wait = [this, variant = call.fault->variant] { AwaitLaterWrites(variant); };
  } else if (call.Has(FaultKind::kLostRequest) || call.Has(FaultKind::kFailedRead)) {
    const Clock::duration silence = TimeToOutlast(timeout);
    call.is_dropped = true;
    call.breaks_at_once = silence.count() == 0;
    if (!call.breaks_at_once) call.wait = [this, silence] { Sleep(silence); };
  }
}

bool Injector::AwaitDelivery(ActiveCall& call) {
  UpdateRecord(call, [&call](CallRecord& record) {
    record.was_held = call.IsHeld();
    record.is_dropped = call.is_dropped;
    record.is_lost = call.is_dropped || call.breaks_at_once;
  });
  if (call.IsHeld()) call.wait();
  UpdateRecord(call, [this](CallRecord& record) { record.released_at = log_.Elapsed(); });
  if (call.is_dropped && call.writes_keys) ExcuseAbandonedLocks();
  if (call.is_dropped) return false;
  call.sent = Clock::now();
  if (call.writes_keys) staleness_.OnWriteSent(call.sent);
  return true;
}

void Injector::SetResult(const ActiveCall& call, Answer answer) {
  UpdateRecord(call, [&answer](CallRecord& record) {
    if (record.kind == CallKind::kRead && record.facts().as_of != 0)
      answer.index = record.facts().as_of;
    record.answer = std::move(answer);
  });
}

void Injector::NoteLost(const ActiveCall& call) {
  UpdateRecord(call, [](CallRecord& record) { record.is_lost = true; });
}

// Writes.

ActiveCall Injector::BeginWrite(const WriteCall& write) {
  for (const std::string& key : write.ttl_keys) staleness_.NoteTtl(key);
  if (IsExempt(write.text)) return {};
  const std::vector<Holder> holders = holders_.FindFor(write);
  const bool takes_or_releases = holders_.TakesOrReleases(write);
  const std::lock_guard lock(mutex_);
  const bool is_own = write.role == WriteCall::Role::kOwn;
  ActiveCall call = Add(CallKind::kWrite, write.text, !is_own);
  call.record->claims_keys = !write.claims.empty();
  call.record->timeout = write.timeout;
  call.writes_keys = write.role != WriteCall::Role::kKeepAlive;
  if (call.is_dropped) return call;
  HoldDuringPause(write, call);
  if (call.IsHeld()) return call;
  if (!call.writes_keys && !holders.empty()) {  // The key tells keep-alives apart.
    call.record->site.key = holders.front().key;
    if (holders.front().is_waiter) call.record->site.operation += " of waiter";
    Offer({FaultKind::kLostRequest}, call, /*to_seeds=*/false);
  }
  OfferPauses(write, holders, !takes_or_releases, call);
  if (call.writes_keys) {
    Offer({FaultKind::kLostReply, FaultKind::kLate, FaultKind::kLostRequest, FaultKind::kSlow,
           FaultKind::kOutage},
          call);
  }
  if (is_own && kill_) Offer({FaultKind::kCrash}, call);
  PrepareRequest(/*timeout=*/{}, call);
  return call;
}

// Seeds draw only the first suitable holder.
void Injector::OfferPauses(const WriteCall& write, const std::vector<Holder>& holders,
                           bool to_seeds, ActiveCall& call) {
  const auto offer = [&](FaultKind kind, std::uint32_t number) {
    const Holder& holder = holders[number];
    const bool is_first = std::ranges::count(call.record->candidates, kind, &Candidate::kind) == 0;
    const bool chosen =
        log_.Offer(*call.record, {kind, number}, to_seeds && is_first && !holder.is_waiter);
    call.fault = call.record->fault;
    if (!chosen || !call.fault) return;
    call.record->ended_key = holder.key;
    call.wait = [this, holder, text = write.text, fault = *call.fault] {
      RunPause(holder, text, fault);
    };
  };
  for (std::uint32_t number = 0; number < holders.size(); ++number) {
    const Holder& holder = holders[number];
    if (holder.time_left <= log_.plan().max_pause) {
      offer(FaultKind::kPause, number);
    } else {
      log_.AddLongLease(holder.key, holder.time_left);
    }
    if (holder.MayBeRevoked()) offer(FaultKind::kRevoked, number);
  }
}

// A paused process neither renews its lease nor repeats its call. After the expiry, the same call
// may be that of a successor.
void Injector::HoldDuringPause(const WriteCall& write, ActiveCall& call) {
  for (const Pause& pause : pauses_) {
    const bool repeats = write.role == WriteCall::Role::kOwn && !pause.has_expired &&
                         IsRepeatOf(pause.call, write.text);
    const auto is_held = [&pause, repeats, write] {
      return !pause.is_over && (repeats || pause.holder.IsRenewedBy(write));
    };
    if (!is_held()) continue;
    call.wait = [this, is_held] {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [&] { return stopped_ || !is_held(); });
    };
  }
}

void Injector::RunPause(const Holder& holder, const CallText& text, const Fault& fault) {
  std::unique_lock lock(mutex_);
  Pause& pause = pauses_.emplace_back(Pause{holder, text});
  lock.unlock();
  if (fault.kind == FaultKind::kRevoked) {
    holders_.Revoke(holder);
  } else {
    holders_.AwaitExpiry(holder, [this] { return Sleep(kExpiryPollInterval); });
  }
  lock.lock();
  pause.has_expired = true;
  pause.holder.key.clear();  // Others may now take the key with a TTL.
  changed_.notify_all();
  lock.unlock();
  Sleep(fault.site ? kSlowCall : kSeededHandover);
  lock.lock();
  pause.is_over = true;
  changed_.notify_all();
}

// A late write follows the program's next one to three writes, which may include its retry.
void Injector::AwaitLaterWrites(std::uint32_t variant) {
  std::unique_lock lock(mutex_);
  const std::uint64_t turn = ended_writes_ + 1 + variant % 3;
  changed_.wait_for(lock, kMaxLateness, [&] { return stopped_ || ended_writes_ >= turn; });
}

bool Injector::EndWrite(const ActiveCall& call, const WriteCall& write,
                        const WriteOutcome& outcome) {
  if (call.record == nullptr) {
    staleness_.RaiseAllFloors(outcome.index);
  } else {
    staleness_.OnWriteEnded(call.sent, outcome.index);
    holders_.OnWrite(write, outcome);
  }
  SetResult(call, outcome.answer);
  if (call.Has(FaultKind::kCrash)) kill_();
  const bool is_lost = call.Has(FaultKind::kLostReply) || call.Has(FaultKind::kLate) ||
                       call.Has(FaultKind::kOutage) || call.Has(FaultKind::kCrash);
  if (is_lost) NoteLost(call);
  if (call.Has(FaultKind::kCrash) || (is_lost && !write.claims.empty())) ExcuseAbandonedLocks();
  const std::lock_guard lock(mutex_);
  if (call.Has(FaultKind::kOutage)) {
    const auto length = std::max<Clock::duration>(kMinOutage, TimeToOutlast(write.timeout));
    outage_ends_ = Clock::now() + length;
    ExcuseWaitOf(length);
  }
  if (outcome.executed && write.role == WriteCall::Role::kOwn) {
    ++ended_writes_;
    changed_.notify_all();
    if (lose_next_reply_ && call.record != nullptr) call.record->is_lost = true;
    if (std::exchange(lose_next_reply_, false)) return false;
  }
  return !is_lost;
}

// A correct program may have to wait for the expiry of a lock that it does not know to be its own,
// or whose release was lost.
void Injector::ExcuseAbandonedLocks() {
  constexpr std::chrono::minutes kLongestWait{2};  // twice the default lease of etcd's locks
  const std::vector<Holder> holders = holders_.FindLatest();
  const std::lock_guard lock(mutex_);
  for (const Holder& holder : holders) {
    if (holder.time_left <= kLongestWait) ExcuseWaitOf(holder.time_left);
  }
}

// Reads and watches.

std::optional<PastState> Injector::BeginRead(const ReadCall& read, int endpoint, ActiveCall& call) {
  if (IsExempt(read.text)) return std::nullopt;
  std::unique_lock lock(mutex_);
  call = Add(CallKind::kRead, read.text, /*is_minor=*/false);
  call.record->timeout = read.timeout;
  if (read.min_index != 0) call.record->text.facts.position = read.min_index;
  Offer({FaultKind::kFailedRead, FaultKind::kSlow}, call);
  PrepareRequest(read.timeout, call);
  if (!read.is_weak || call.is_dropped || call.IsHeld()) return std::nullopt;
  const bool may_be_stale = log_.plan().MayHave(FaultKind::kStale);
  lock.unlock();
  const std::optional<PastState> state = staleness_.StateFor(read, endpoint, [&] {
    const std::lock_guard relock(mutex_);
    Offer({FaultKind::kStale}, call);
    return call.fault ? std::optional(call.fault->variant) : std::nullopt;
  });
  return may_be_stale ? state : std::nullopt;
}

// A native watch sends a request for every page, which would fill the report.
ActiveCall Injector::BeginWatch(const CallText& text) {
  if (IsExempt(text)) return {};
  const std::lock_guard lock(mutex_);
  ActiveCall call =
      Add(CallKind::kWatchStart, StartOfWatch(text), /*is_minor=*/text.port == Port::kNative);
  Offer({FaultKind::kFailedRead, FaultKind::kSlow}, call);
  PrepareRequest(/*timeout=*/{}, call);
  return call;
}

ActiveCall Injector::BeginWatchEvent(const CallText& text, Answer changes) {
  if (IsExempt(text)) return {};
  const std::lock_guard lock(mutex_);
  ActiveCall call = Add(CallKind::kWatchMessage, text, /*is_minor=*/false);
  call.record->answer = std::move(changes);
  if (call.is_dropped) return call;
  if (breaks_again_ == Site{text.operation, text.key}) {
    breaks_again_.reset();
    call.is_dropped = true;
    call.wait = [this] { Sleep(kWatchDelay); };  // for the client to act on the confirmation
    return call;
  }
  Offer({FaultKind::kDelayedWatch, FaultKind::kBrokenWatch, FaultKind::kBrokenTwice,
         FaultKind::kCompacted},
        call);
  if (!call.fault) return call;
  call.is_dropped = !call.Has(FaultKind::kDelayedWatch);
  if (!call.Has(FaultKind::kBrokenWatch)) {
    call.wait = [this, kind = call.fault->kind, text] { HoldWatchEvent(kind, text); };
  }
  return call;
}

void Injector::Note(const CallText& text, Answer answer) {
  if (answer.status == Answer::Status::kNone || IsExempt(text)) return;
  const std::lock_guard lock(mutex_);
  const std::shared_ptr<CallRecord> record = log_.AddUncounted(text);
  record->kind = CallKind::kWatchMessage;
  record->text.is_notable = true;
  record->answer = std::move(answer);
  record->released_at = record->at;
}

// The delay lets the watch miss further changes.
void Injector::HoldWatchEvent(FaultKind kind, const CallText& text) {
  if (!Sleep(kWatchDelay)) return;
  if (kind == FaultKind::kBrokenTwice) {
    const std::lock_guard lock(mutex_);
    breaks_again_ = Site{text.operation, text.key};
  } else if (kind == FaultKind::kCompacted) {
    // An etcd watch may start at the floor. The entry of the first compaction lets the second one
    // raise the floor above the last change.
    static_cast<void>(cluster_.CompactHistory(0));
    static_cast<void>(cluster_.CompactHistory(0));
    const Result<HistoryPage> now = cluster_.ReadHistory();
    const std::lock_guard lock(mutex_);
    if (now) compacted_through_[text.key] = now->status.floor;
  }
}

std::uint64_t Injector::CompactedThrough(const CallText& watch) const {
  if (IsExempt(watch)) return 0;
  const std::lock_guard lock(mutex_);
  const auto found = compacted_through_.find(watch.key);
  return found == compacted_through_.end() ? 0 : found->second;
}

}  // namespace quorate::testing::internal
