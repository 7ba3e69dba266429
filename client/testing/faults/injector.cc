#include "client/testing/faults/injector.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/common/timed_wait.h"
#include "client/testing/faults/notation.h"

namespace quorate::testing::internal {
namespace {

constexpr std::chrono::milliseconds kMaxLateness{300};
constexpr std::chrono::milliseconds kExpiryPollInterval{50};

// The time for another client to take the lock of a paused holder.
Clock::duration HandoverOf(const Fault& pause) {
  constexpr std::chrono::milliseconds kSeededHandover{400};  // keeps seeded runs quick
  if (pause.kind == FaultKind::kPauseLong) return kLongDelay;
  return pause.site ? kSlowCall : kSeededHandover;
}

bool IsRepeatOf(const CallText& first, const CallText& next) {
  return first.client == next.client && first.operation == next.operation &&
         first.key == next.key && first.facts.fingerprint == next.facts.fingerprint;
}

}  // namespace

void Injector::Start(FaultPlan plan, std::function<void()> kill, FindWorker find_worker) {
  if (const Result<HistoryPage> now = cluster_.ReadHistory()) {
    staleness_.RaiseAllFloors(now->certificate.applied_index);
  }
  const std::lock_guard lock(mutex_);
  log_ = CallLog(std::move(plan));
  kill_ = std::move(kill);
  find_worker_ = std::move(find_worker);
  started_ = true;
}

void Injector::Stop() {
  late_writes_.Stop();
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  changed_.notify_all();
}

RunRecord Injector::Record() const {
  std::vector<Holding> holdings = holders_.ListHoldings();
  const std::lock_guard lock(mutex_);
  RunRecord run = log_.Record();
  run.holdings = std::move(holdings);
  return run;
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
  return !WaitFor(changed_, lock, time, [this] { return stopped_; });
}

// All calls.

bool Injector::IsExempt(const CallText& text) const {
  const std::lock_guard lock(mutex_);
  return !started_ || text.client.starts_with(kExemptClient);
}

// The retries during an outage would fill the report.
ActiveCall Injector::Add(CallKind kind, const CallText& text, bool is_minor) {
  const bool fails = Clock::now() < outage_ends_;
  ActiveCall call{.record = log_.Add(text, is_minor || fails), .mishap = {.drops = fails}};
  if (fails && (kind == CallKind::kRead || kind == CallKind::kWrite))
    call.mishap.error = error_in_outage_;
  call.breaks_at_once = fails && call.error() == ImitatedError::kNone;
  call.record->kind = kind;
  // The holder of a lock reads and watches its key.
  if (kind != CallKind::kWrite && text.port == Port::kNative && native_locks_.contains(text.key))
    call.record->text.is_library = true;
  call.record->failed_in_outage = fails && !is_minor;
  return call;
}

template <typename Update>
void Injector::UpdateRecord(const ActiveCall& call, const Update& update) {
  const std::lock_guard lock(mutex_);
  if (call.record != nullptr) update(*call.record);
}

// A call that fails in an outage gets no fault of its own.
void Injector::Offer(const std::vector<FaultKind>& kinds, ActiveCall& call, bool to_seeds) {
  if (call.mishap.drops) return;
  for (const FaultKind kind : kinds) log_.Offer(*call.record, {kind}, to_seeds);
  call.fault = call.record->fault;
}

// Translates the call's fault into the steps of its relay.
void Injector::Prepare(ActiveCall& call) {
  if (!call.fault) return;
  const bool is_late = FamilyOf(call.fault->kind) == FaultKind::kLate;
  call.mishap = MishapOf(*call.record);
  if (call.Has(FaultKind::kLate)) {
    call.wait = [this, variant = call.fault->variant] { AwaitLaterWrites(variant); };
  } else if (is_late) {
    late_writes_.Hold(*call.record);
    call.wait = [this, number = call.record->number] { late_writes_.AwaitTurn(number); };
    ExcuseWaitOf(kLongDelay);
  } else if (call.Has(FaultKind::kCompactedRead)) {
    call.wait = [this] { CompactHistory(); };
  } else if (call.mishap.drops) {
    call.wait = call.kill;
    BeginOutage(call.mishap);
  }
  call.breaks_at_once =
      is_late || (call.mishap.drops && !call.IsHeld() && call.error() == ImitatedError::kNone);
}

void Injector::BeginOutage(const Mishap& mishap) {
  if (mishap.outage.count() == 0) return;
  outage_ends_ = Clock::now() + mishap.outage;
  error_in_outage_ = mishap.error_in_outage;
  ExcuseWaitOf(mishap.outage);
}

bool Injector::AwaitDelivery(ActiveCall& call) {
  UpdateRecord(call, [&call](CallRecord& record) {
    record.was_held = call.IsHeld() && !call.kill;
    record.is_stopped = call.is_stopped;
    record.error = call.error();
    record.is_cut = call.IsReplyCut();
    record.is_dropped = call.mishap.drops;
    record.is_lost = call.mishap.drops || call.breaks_at_once;
  });
  if (call.mishap.delay.count() > 0) Sleep(call.mishap.delay);
  if (call.wait) call.wait();
  UpdateRecord(call, [this](CallRecord& record) { record.released_at = log_.Elapsed(); });
  if (call.mishap.drops && call.writes_keys) ExcuseAbandonedLocks();
  if (call.mishap.drops && call.record->kind == CallKind::kWrite) slow_clock_.AfterWrite();
  if (call.mishap.drops) return false;
  call.sent = Clock::now();
  if (call.writes_keys) staleness_.OnWriteSent(call.sent);
  return true;
}

void Injector::AwaitReply(const ActiveCall& call) {
  if (call.IsReplyHeld()) Sleep(call.mishap.reply_delay);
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

bool Injector::IsNativeLock(const std::string& key) const {
  const std::lock_guard lock(mutex_);
  return native_locks_.contains(key);
}

ActiveCall Injector::BeginWrite(const WriteCall& write) {
  constexpr std::size_t kMaxNativeLocks = 10'000;  // limits the memory of a long run
  for (const std::string& key : write.ttl_keys) staleness_.NoteTtl(key);
  slow_clock_.BeforeWrite();
  if (IsExempt(write.text)) return {};
  const bool is_own = write.role == WriteCall::Role::kOwn;
  if (is_own) late_writes_.BeforeCall(CallKind::kWrite, write.text);
  const std::function<void()> kill_worker =
      is_own && find_worker_ ? find_worker_(write.source_port) : nullptr;
  const std::vector<Holder> holders = holders_.FindFor(write);
  const std::vector<Holder> of_sender = holders_.FindSenderOf(write);
  const bool takes_or_releases = holders_.TakesOrReleases(write);
  const std::lock_guard lock(mutex_);
  if (is_own && write.text.operation == "lock" && native_locks_.size() < kMaxNativeLocks)
    native_locks_.insert(write.text.key);
  ActiveCall call = Add(CallKind::kWrite, write.text, !is_own);
  call.record->claims_keys = !write.claims.empty();
  call.record->timeout = write.timeout;
  call.writes_keys = write.role != WriteCall::Role::kKeepAlive;
  if (call.mishap.drops) return call;
  HoldDuringPause(write, call);
  if (call.IsHeld()) return call;
  if (!call.writes_keys && !holders.empty()) {  // The key tells keep-alives apart.
    call.record->site.key = holders.front().key;
    if (holders.front().is_waiter) call.record->site.operation += " of waiter";
    Offer({FaultKind::kLostRequest}, call, /*to_seeds=*/false);
  }
  OfferPauses(write, of_sender, holders, !takes_or_releases, call);
  if (call.writes_keys) {
    Offer({FaultKind::kLostReply, FaultKind::kLate, FaultKind::kLostRequest, FaultKind::kSlow,
           FaultKind::kOutage},
          call);
  }
  if (is_own) OfferCrashes(kill_worker, call);
  if (call.writes_keys || !holders.empty())
    Offer(HardShapesFor(write), call, /*to_seeds=*/call.writes_keys);
  Prepare(call);
  return call;
}

// A crash that is switched off remains a candidate, so that the coverage can name it.
void Injector::OfferCrashes(const std::function<void()>& kill_worker, ActiveCall& call) {
  if (kill_) Offer({FaultKind::kCrash, FaultKind::kCrashBefore}, call);
  if (kill_worker) Offer({FaultKind::kWorkerCrash, FaultKind::kWorkerCrashBefore}, call);
  if (!kill_) call.record->candidates.push_back({FaultKind::kCrash});
  if (!find_worker_) call.record->candidates.push_back({FaultKind::kWorkerCrash});
  if (!call.fault || !IsCrash(call.fault->kind)) return;
  call.kill = FamilyOf(call.fault->kind) == FaultKind::kCrash ? kill_ : kill_worker;
}

// The first variant stops the sender, if it is known. Each of the others lets one lease end, and
// holds only this write, because the sender may be unknown or share its client with its successor.
// Seeds draw only the first suitable one of those.
void Injector::OfferPauses(const WriteCall& write, const std::vector<Holder>& of_sender,
                           const std::vector<Holder>& holders, bool to_seeds, ActiveCall& call) {
  for (const FaultKind kind : {FaultKind::kPause, FaultKind::kPauseLong, FaultKind::kRevoked}) {
    const auto suits = [&](const Holder& holder) {
      return kind == FaultKind::kRevoked ? holder.MayBeRevoked() : FitsPause(holder);
    };
    Pause stop{{}, write.text, {write.text.client}};
    std::ranges::copy_if(of_sender, std::back_inserter(stop.holders), suits);
    std::uint32_t number = 0;
    if (!stop.holders.empty())
      OfferPause({kind, number++}, std::move(stop), /*to_seeds=*/false, call);
    bool is_first = true;
    for (const Holder& holder : holders) {
      const Candidate candidate{kind, number++};
      if (!suits(holder)) continue;
      const bool is_drawn = std::exchange(is_first, false) && to_seeds && !holder.is_waiter;
      OfferPause(candidate, {{holder}, write.text}, is_drawn, call);
    }
  }
}

// Also records the length of the lease.
bool Injector::FitsPause(const Holder& holder) {
  const bool fits = holder.time_left <= log_.plan().max_pause;
  if (fits) {
    log_.AddShortLease(holder.time_left);
  } else {
    log_.AddLongLease(holder.key, holder.time_left);
  }
  return fits;
}

// The pause begins here, so that the sender's next call cannot slip through.
void Injector::OfferPause(Candidate candidate, Pause pause, bool to_seeds, ActiveCall& call) {
  const bool chosen = log_.Offer(*call.record, candidate, to_seeds);
  call.fault = call.record->fault;
  if (!chosen || !call.fault) return;
  call.record->ended_key = pause.holders.front().key;
  call.record->stops_sender = call.is_stopped = !pause.stopped_connections.empty();
  call.wait = [this, &begun = pauses_.emplace_back(std::move(pause)), fault = *call.fault] {
    RunPause(begun, fault);
  };
}

// Returns true if a pause has stopped the sender of this call.
bool Injector::HoldIfStopped(const CallText& text, ActiveCall& call) {
  const auto is_stopped = [this, connection = text.client] {
    return std::ranges::any_of(pauses_, [&](const Pause& pause) {
      return !pause.is_over && pause.stopped_connections.contains(connection);
    });
  };
  if (call.mishap.drops || !is_stopped()) return false;
  call.is_stopped = true;
  call.wait = [this, is_stopped] {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return stopped_ || !is_stopped(); });
  };
  return true;
}

// A paused process neither renews its lease nor repeats its call. After the expiry, the same call
// may be that of a successor. A stopped sender's session also identifies its other connections.
void Injector::HoldDuringPause(const WriteCall& write, ActiveCall& call) {
  for (Pause& pause : pauses_) {
    if (!pause.stopped_connections.empty() && write.session != 0 &&
        std::ranges::contains(pause.holders, write.session, &Holder::session)) {
      pause.stopped_connections.insert(write.text.client);
    }
  }
  if (HoldIfStopped(write.text, call)) return;
  for (const Pause& pause : pauses_) {
    const bool repeats = write.role == WriteCall::Role::kOwn && !pause.has_expired &&
                         IsRepeatOf(pause.call, write.text);
    const auto is_held = [&pause, repeats, write] {
      const auto is_renewed = [&write](const Holder& holder) { return holder.IsRenewedBy(write); };
      return !pause.is_over && (repeats || std::ranges::any_of(pause.holders, is_renewed));
    };
    if (!is_held()) continue;
    call.wait = [this, is_held] {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [&] { return stopped_ || !is_held(); });
    };
  }
}

// Only this function changes `pause.holders`, so it may read them without the mutex.
void Injector::RunPause(Pause& pause, const Fault& fault) {
  for (const Holder& holder : pause.holders) {
    if (fault.kind == FaultKind::kRevoked) {
      holders_.Revoke(holder);
    } else {
      holders_.AwaitExpiry(holder, [this] { return Sleep(kExpiryPollInterval); });
    }
  }
  std::unique_lock lock(mutex_);
  pause.has_expired = true;
  for (Holder& holder : pause.holders) holder.key.clear();  // Others may now take keys with a TTL.
  const bool stops_sender = !pause.stopped_connections.empty();
  changed_.notify_all();
  lock.unlock();
  if (stops_sender && fault.kind != FaultKind::kPauseLong) AwaitSuccessor();
  Sleep(HandoverOf(fault));
  lock.lock();
  pause.is_over = true;
  changed_.notify_all();
}

// A successor that polls may need some time to notice the expiry. Its first write ends the wait.
void Injector::AwaitSuccessor() {
  const auto count_writes = [this] {
    const std::lock_guard lock(mutex_);
    return ended_writes_;
  };
  const std::uint64_t before = count_writes();
  const Clock::time_point limit = Clock::now() + kLongDelay - kSlowCall;
  while (count_writes() == before && Clock::now() < limit && Sleep(kExpiryPollInterval)) continue;
}

// A late write follows the program's next one to three writes, which may include its retry.
void Injector::AwaitLaterWrites(std::uint32_t variant) {
  std::unique_lock lock(mutex_);
  const std::uint64_t turn = ended_writes_ + 1 + variant % 3;
  WaitFor(changed_, lock, kMaxLateness, [&] { return stopped_ || ended_writes_ >= turn; });
}

bool Injector::EndWrite(const ActiveCall& call, const WriteCall& write,
                        const WriteOutcome& outcome) {
  slow_clock_.AfterWrite();
  if (call.record == nullptr) {
    staleness_.RaiseAllFloors(outcome.index);
  } else {
    staleness_.OnWriteEnded(call.sent, outcome.index);
    holders_.OnWrite(write, outcome);
    late_writes_.OnEnded(call.record->number);
  }
  SetResult(call, outcome.answer);
  if (call.kill) call.kill();
  if (call.Has(FaultKind::kLateExpiry)) slow_clock_.PauseFor(kLongDelay);
  const bool is_lost = call.mishap.loses_reply;
  if (is_lost) NoteLost(call);
  const bool may_time_out = call.Has(FaultKind::kSlowLong) || call.IsReplyHeld();
  if (call.kill || ((is_lost || may_time_out) && !write.claims.empty())) ExcuseAbandonedLocks();
  const std::lock_guard lock(mutex_);
  BeginOutage(call.mishap);
  if (call.Has(FaultKind::kLateExpiry)) ExcuseWaitOf(kLongDelay);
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
  late_writes_.BeforeCall(CallKind::kRead, read.text);
  std::unique_lock lock(mutex_);
  call = Add(CallKind::kRead, read.text, /*is_minor=*/false);
  call.record->timeout = read.timeout;
  call.record->is_weak = read.is_weak;
  if (read.min_index != 0) call.record->text.facts.position = read.min_index;
  if (HoldIfStopped(read.text, call)) return std::nullopt;
  Offer({FaultKind::kFailedRead, FaultKind::kSlow}, call);
  Offer(HardShapesFor(read), call);
  Prepare(call);
  if (!read.is_weak || call.mishap.drops || call.IsHeld()) return std::nullopt;
  const bool may_be_stale =
      std::ranges::any_of(std::array{FaultKind::kStale, FaultKind::kStaleBack,
                                     FaultKind::kStaleLong, FaultKind::kStaleUnmet},
                          [this](FaultKind kind) { return log_.plan().MayHave(kind); });
  lock.unlock();
  ReadCall allowed = read;
  if (call.Has(FaultKind::kStaleUnmet)) {
    allowed.max_age.reset();
    allowed.min_index = 0;
  }
  const std::optional<PastState> state =
      staleness_.StateFor(allowed, endpoint, [&](bool would_go_back) {
        const std::lock_guard relock(mutex_);
        return ChooseVersion(would_go_back, call);
      });
  return may_be_stale ? state : std::nullopt;
}

// stale/back and stale/long also apply to the reads that follow theirs.
std::optional<std::uint32_t> Injector::ChooseVersion(bool would_go_back, ActiveCall& call) {
  using enum FaultKind;
  constexpr std::uint32_t kOldestVersion = 0;
  const Clock::time_point now = Clock::now();
  Offer({kStale, kStaleLong}, call);
  if (would_go_back) Offer({kStaleBack}, call);
  if (call.Has(kStale)) return call.fault->variant;
  if (call.Has(kStaleLong) || call.Has(kStaleBack)) {
    stale_until_[call.fault->kind] = now + kLongDelay;
    ExcuseWaitOf(kLongDelay);
  }
  if (call.Has(kStaleUnmet) || now < stale_until_[kStaleLong]) return kOldestVersion;
  if (would_go_back && now < stale_until_[kStaleBack]) return Fault::kPreviousVersion;
  return std::nullopt;
}

// A native watch sends a request for every page, which would fill the report.
ActiveCall Injector::BeginWatch(const CallText& text) {
  if (IsExempt(text)) return {};
  const std::lock_guard lock(mutex_);
  ActiveCall call =
      Add(CallKind::kWatchStart, StartOfWatch(text), /*is_minor=*/text.port == Port::kNative);
  if (HoldIfStopped(text, call)) return call;
  Offer({FaultKind::kFailedRead, FaultKind::kSlow, FaultKind::kSlowLong, FaultKind::kOutageBefore},
        call);
  Prepare(call);
  return call;
}

ActiveCall Injector::BeginWatchEvent(const CallText& text, Answer changes) {
  if (IsExempt(text)) return {};
  const std::lock_guard lock(mutex_);
  ActiveCall call = Add(CallKind::kWatchMessage, text, /*is_minor=*/false);
  call.record->answer = std::move(changes);
  if (call.mishap.drops) return call;
  if (breaks_again_ == Site{text.operation, text.key}) {
    breaks_again_.reset();
    call.mishap.drops = true;
    call.mishap.delay = kWatchDelay;  // for the client to act on the confirmation
    return call;
  }
  const Clock::time_point now = Clock::now();
  // A native watch asks again for a page that is overdue.
  if (const auto lag = watch_lags_.find({text.client, text.key});
      lag != watch_lags_.end() && now < lag->second) {
    call.mishap.delay = std::chrono::ceil<std::chrono::microseconds>(lag->second - now);
    return call;
  }
  Offer({FaultKind::kDelayedWatch, FaultKind::kBrokenWatch, FaultKind::kBrokenTwice,
         FaultKind::kCompacted},
        call);
  Offer(HardShapesForWatchEvent(text.port), call);
  Prepare(call);
  if (call.Has(FaultKind::kDelayedWatchLong))
    watch_lags_[{text.client, text.key}] = now + kLongDelay;
  if (call.mishap.drops && call.IsHeld()) {
    call.wait = [this, kind = call.fault->kind, text] { AfterMissedChanges(kind, text); };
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

// An etcd watch may start at the floor. The entry of the first compaction lets the second one raise
// the floor above the last change.
void Injector::CompactHistory() {
  static_cast<void>(cluster_.CompactHistory(0));
  static_cast<void>(cluster_.CompactHistory(0));
}

void Injector::AfterMissedChanges(FaultKind kind, const CallText& text) {
  if (kind == FaultKind::kBrokenTwice) {
    const std::lock_guard lock(mutex_);
    breaks_again_ = Site{text.operation, text.key};
  } else {
    CompactHistory();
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
