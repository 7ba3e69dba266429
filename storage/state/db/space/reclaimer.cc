#include "storage/state/db/space/reclaimer.h"

#include <pthread.h>
#include <rocksdb/convenience.h>
#include <sys/resource.h>

#include <algorithm>
#include <condition_variable>
#include <utility>

#include "client/common/mutex.h"
#include "storage/state/db/limited_iterator.h"
#include "storage/state/db/space/span_compactor.h"
#include "storage/state/tombstones/long_runs.h"

namespace quorate::storage {
namespace {

using std::chrono::seconds;
using Step = FamilyReclaimer::Step;

// A key range is normally compacted once a twelfth of it is deleted or a quarter is overwritten.
// A busy disk waits for more garbage, to leave its time to clients. A full one cannot wait.
constexpr ReclaimPolicy kBusy{.per_deleted = 4, .per_overwritten = 0, .min_garbage = 1 << 20};
constexpr ReclaimPolicy kNormal{
    .per_deleted = 12, .per_overwritten = 4, .min_garbage = 256 << 10, .anticipates_reads = true};
constexpr ReclaimPolicy kLowSpace{
    .per_deleted = 32, .per_overwritten = 32, .min_garbage = 16 << 10};

// A table of values is swept once 57 % of it are overwritten. That bounds both its size and the
// bytes that are written again.
constexpr SweepPolicy kBusySweeps{.per_deleted = 1, .per_overwritten = 0.75};
constexpr SweepPolicy kNormalSweeps{.per_deleted = 4, .per_overwritten = 0.75};
constexpr SweepPolicy kNearLimitSweeps{.per_deleted = 12, .per_overwritten = 4};
constexpr SweepPolicy kLowSpaceSweeps{.per_deleted = 32, .per_overwritten = 32};

constexpr seconds kCheckInterval{1};
constexpr seconds kPauseAfterFailure{10};
constexpr seconds kMinFlushInterval{5};
constexpr seconds kLowSpaceDuration{5};
constexpr seconds kBusyDuration{10};

// These limit the flushes and compactions of slow ranges, whatever clients read.
constexpr seconds kSlowRangeInterval{5};
constexpr std::uint64_t kSlowRangeBytesPerSecond = 1 << 20;

// `round` returns the pause before its next call.
template <typename Round>
void RepeatUntilStopped(const std::stop_token& stop, std::chrono::nanoseconds pause, Round round) {
  Mutex mutex;
  std::condition_variable_any never_notified;
  const MutexLock lock(mutex);
  for (;; pause = round()) {
    never_notified.wait_for(mutex, stop, pause, [] { return false; });
    if (stop.stop_requested()) return;
  }
}

}  // namespace

FamilyReclaimer::FamilyReclaimer(const Engine& engine, std::shared_ptr<MemtableLayers> layers,
                                 Family family)
    : engine_(engine), layers_(std::move(layers)), family_(family), estimator_(engine, family) {}

Step FamilyReclaimer::Run(ReclaimPolicy policy, const std::stop_token& stop) {
  estimator_.Update(stop);
  if (stop.stop_requested()) return Step::kIdle;
  policy.may_split = MaySplit(estimator_.tables());
  policy.free_bytes = engine_.FreeBytes();
  if (const auto plan = PlanReclaim(estimator_.tables(), policy)) return TryExecute(*plan);
  const TableInfos after_flush = estimator_.AfterFlush(layers_);
  ChooseSlowRange(after_flush, policy);
  const Step step = CompactSlowRange(policy);
  const bool waits = step == Step::kIdle || step == Step::kBlocked;
  return waits && PlanReclaim(after_flush, policy) ? Step::kNeedsFlush : step;
}

void FamilyReclaimer::ChooseSlowRange(const TableInfos& after_flush, const ReclaimPolicy& policy) {
  if (slow_range_ || std::chrono::steady_clock::now() < next_slow_range_) return;
  const auto pays = [&](const SlowRange& range) { return PlanFor(range, policy).has_value(); };
  slow_range_ = engine_.SlowRangesOf(family_).Take(pays);
  if (!slow_range_ && policy.anticipates_reads && family_ == Family::kRecords) {
    if (auto run = FindLongRun(after_flush); run && pays(*run)) slow_range_ = std::move(run);
  }
  awaited_flush_ = slow_range_ && slow_range_->in_memtables ? layers_->applied().index : 0;
}

Step FamilyReclaimer::CompactSlowRange(const ReclaimPolicy& policy) {
  if (!slow_range_) return Step::kIdle;
  if (engine_.Position().value_or(raft::Position()).index < awaited_flush_)
    return Step::kNeedsFlush;
  SlowRange range = std::move(*slow_range_);
  slow_range_.reset();
  range.in_memtables = false;
  next_slow_range_ = std::chrono::steady_clock::now() + kSlowRangeInterval;
  if (!HasTombstones(range)) return Step::kIdle;
  const std::optional<ReclaimPlan> plan = PlanFor(range, policy);
  if (!plan) {
    engine_.SlowRangesOf(family_).Add(std::move(range));
    return Step::kIdle;
  }
  const Step step = TryExecute(*plan);
  if (step == Step::kBlocked) {
    slow_range_ = std::move(range);
  } else {
    next_slow_range_ += seconds(plan->output_bytes / kSlowRangeBytesPerSecond);
  }
  return step;
}

std::optional<ReclaimPlan> FamilyReclaimer::PlanFor(const SlowRange& range,
                                                    const ReclaimPolicy& policy) const {
  if (range.in_memtables && range.Budget() < layers_->active_bytes()) return std::nullopt;
  KeySpan span{range.span.first, std::nullopt};
  if (!range.span.last.empty()) span.end = range.span.last;
  return PlanSpan(estimator_.tables(), span, range.Budget(), policy);
}

// Another compaction may have removed them since the reads.
bool FamilyReclaimer::HasTombstones(const SlowRange& range) const {
  rocksdb::ReadOptions read;
  read.fill_cache = false;
  const SkipLimit limit(SlowRange::kMinRows / 2);
  LimitedIterator row(engine_, family_, read, range.span.last, /*pauses=*/false);
  row.Seek(range.span.first);
  for (std::uint64_t live = 0; row.Valid() && live < 2 * range.rows; ++live) row.Next();
  return limit.stop(family_).has_value();
}

Step FamilyReclaimer::TryExecute(const ReclaimPlan& plan) {
  if (WaitsForSnapshot(plan)) return Step::kBlocked;
  // The free space does not show a quota. Only an attempt to allocate does.
  if (failed_ && !engine_.HasRoom(plan.output_bytes + 1, /*try_it=*/true)) return Step::kFailed;
  const Step step = SpanCompactor(engine_, family_).Execute(plan);
  failed_ = step == Step::kFailed;
  if (step == Step::kCompacted) awaited_sequence_.reset();
  return step;
}

// A compaction keeps everything that a snapshot can see. Only the snapshots that existed when the
// wait began are waited for, so overlapping scans cannot postpone it for ever.
bool FamilyReclaimer::WaitsForSnapshot(const ReclaimPlan& plan) {
  const std::uint64_t needed =
      std::min(plan.largest_sequence, awaited_sequence_.value_or(plan.largest_sequence));
  if (!HasSnapshotBefore(engine_, needed)) return false;
  awaited_sequence_ = needed;
  return true;
}

Reclaimer::Reclaimer(const Engine& engine, const std::shared_ptr<MemtableLayers>& layers,
                     const DatabaseOptions& options, std::function<void()> start_flush)
    : engine_(engine),
      start_flush_(std::move(start_flush)),
      options_(options),
      records_(engine, layers, Family::kRecords),
      rows_(engine, layers, Family::kRows),
      defragmenter_(engine, layers, options.min_free_bytes),
      values_(engine, layers),
      compacting_([this](const std::stop_token& stop) { RunCompactions(stop); }),
      sweeping_([this](const std::stop_token& stop) { RunSweeps(stop); }) {}

// Nothing else interrupts CompactFiles() in RocksDB 7. Open views can still read afterwards.
Reclaimer::~Reclaimer() {
  compacting_.request_stop();
  sweeping_.request_stop();
  rocksdb::CancelAllBackgroundWork(engine_.db.get(), /*wait=*/false);
}

void Reclaimer::OnLowDiskSpace() {
  low_space_until_.store(Clock::now() + kLowSpaceDuration);
}

void Reclaimer::OnMemtableFull() {
  busy_until_.store(Clock::now() + kBusyDuration);
}

bool Reclaimer::IsLowOnSpace() const {
  return Clock::now() < low_space_until_.load();
}

bool Reclaimer::IsBusy() const {
  return !IsLowOnSpace() && Clock::now() < busy_until_.load();
}

void Reclaimer::RequestFlush() {
  if (IsBusy() || Clock::now() < next_flush_.load()) return;
  next_flush_ = Clock::now() + kMinFlushInterval;
  start_flush_();
}

void Reclaimer::RunCompactions(const std::stop_token& stop) {
  ::pthread_setname_np(::pthread_self(), "reclaim");
  StepBack();
  // Reclaiming gets a third of a thread's usual share of a busy CPU. It needs that much, because it
  // can hold up other compactions. On Linux, this affects only the calling thread.
  constexpr int kNiceIncrement = 5;
  ::setpriority(PRIO_PROCESS, 0, ::getpriority(PRIO_PROCESS, 0) + kNiceIncrement);
  RepeatUntilStopped(stop, options_.reclaim_delay, [&] { return CompactOnce(stop); });
}

void Reclaimer::RunSweeps(const std::stop_token& stop) {
  ::pthread_setname_np(::pthread_self(), "sweep");
  StepBack();
  RepeatUntilStopped(stop, options_.sweep_interval, [&] { return SweepOnce(stop); });
}

// Garbage must not be what fills the disk, or takes the database to its limit.
SweepPolicy Reclaimer::ChooseSweepPolicy() const {
  if (IsLowOnSpace()) return kLowSpaceSweeps;
  const std::uint64_t bytes = engine_.TableBytes();
  const bool near_limit = options_.max_bytes != 0 && bytes > options_.max_bytes / 3 * 2;
  if (near_limit || engine_.FreeBytes() < bytes / 2) return kNearLimitSweeps;
  return IsBusy() ? kBusySweeps : kNormalSweeps;
}

Reclaimer::Clock::duration Reclaimer::SweepOnce(const std::stop_token& stop) {
  SweepPolicy policy = ChooseSweepPolicy();
  policy.may_flush = !IsBusy();
  const Step step = values_.Run(policy, stop);
  if (step == Step::kNeedsFlush) RequestFlush();
  if (step == Step::kFailed) return kPauseAfterFailure;
  return step == Step::kCompacted ? Clock::duration(0) : options_.sweep_interval;
}

Reclaimer::Clock::duration Reclaimer::CompactOnce(const std::stop_token& stop) {
  engine_.UpdateAutoCompactions();
  // RocksDB's own compaction is due, and writes depend on it.
  if (CountLevel0Files(*engine_.db) >= kLevel0CompactionTrigger &&
      engine_.listener->CompactsRecords())
    return kCheckInterval;
  const Clock::time_point start = Clock::now();
  const bool low_space = IsLowOnSpace();
  const bool busy = IsBusy();
  const ReclaimPolicy& policy = low_space ? kLowSpace : (busy ? kBusy : kNormal);
  const Step records = records_.Run(policy, stop);
  const Step rows = rows_.Run(policy, stop);
  const Step pass = defragmenter_.Run(low_space, Clock::now(), stop);
  const auto any = [&](Step step) { return records == step || rows == step || pass == step; };
  const Clock::time_point now = Clock::now();
  if (any(Step::kNeedsFlush)) RequestFlush();
  if (any(Step::kFailed)) return kPauseAfterFailure;
  if (!any(Step::kCompacted) && !any(Step::kSkipped)) return kCheckInterval;
  // Leave most of the disk's time to clients, unless they are waiting for the space.
  return low_space ? Clock::duration(0) : (busy ? 4 : 1) * (now - start);
}

}  // namespace quorate::storage
