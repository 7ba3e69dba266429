#include "storage/state/db/flusher.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/progress.h"
#include "storage/state/db/recent_changes_file.h"
#include "storage/state/db/sst_ingester.h"

namespace quorate::storage {
namespace {

constexpr std::chrono::milliseconds kCompactionPollInterval{20};
constexpr std::chrono::milliseconds kThrottleStep{2};
// Only a batch with a large command adds more to a layer.
constexpr std::uint64_t kMaxOrdinaryGrowth = 6 << 20;
// One such command may exceed the planned memory by this much before it waits for a flush.
constexpr std::uint64_t kMaxExcessBytes = 32 << 20;

}  // namespace

Flusher::Flusher(std::shared_ptr<const Engine> engine, std::shared_ptr<MemtableLayers> layers,
                 const DatabaseOptions& options, raft::Position flushed, const ChangeLog& history,
                 std::function<void(const Layer&)> on_ingested)
    : engine_(std::move(engine)),
      layers_(std::move(layers)),
      layer_bytes_(options.memtable_bytes),
      history_(history),
      on_ingested_(std::move(on_ingested)),
      flushed_(flushed),
      reclaimer_(*engine_, layers_, options, [this] { StartFlush(); }),
      thread_([this](const std::stop_token& stop) { Run(stop); }) {}

Flusher::~Flusher() = default;

// After an error no compaction runs, so slowing writes down would not help.
std::int64_t Flusher::Level0Files() const {
  return engine_->listener->CompactsRecords() ? engine_->listener->pace().level0_files() : 0;
}

std::uint64_t Flusher::ThrottledBytes() const {
  const std::uint64_t bytes = layers_->active_bytes();
  return bytes - std::min(bytes, exempt_bytes_.load());
}

ApplyThrottle Flusher::Throttle() const {
  return {layer_bytes_, ThrottledBytes(), Level0Files()};
}

bool Flusher::HasCapacity() const {
  return layers_->active_bytes() < layer_bytes_ && Level0Files() < kSlowdownFiles;
}

// Background work that is already behind is never suspended.
Status Flusher::BeginBatch() {
  const bool compactions_behind = Level0Files() >= kSlowdownFiles;
  if (compactions_behind) engine_->compaction_pause->Cancel(Clock::now());
  QUORATE_RETURN_IF_ERROR(WaitForCapacity());
  bytes_at_begin_ = layers_->active_bytes();
  const Clock::time_point now = Clock::now();
  if (!compactions_behind) engine_->compaction_pause->BeginBatch(now);
  if (ThrottledBytes() < layer_bytes_) engine_->flush_pause.BeginBatch(now);
  return {};
}

void Flusher::EndBatch() {
  const Clock::time_point now = Clock::now();
  engine_->compaction_pause->EndBatch(now);
  engine_->flush_pause.EndBatch(now);
  if (layers_->active_bytes() > bytes_at_begin_ + kMaxOrdinaryGrowth) ExemptBatch();
  if (!IsOverfull(layers_->active_bytes())) return;
  reclaimer_.OnMemtableFull();
  StartFlush();
}

// Another thread may have frozen the layer since the batch ended.
void Flusher::ExemptBatch() {
  const MutexLock lock(mutex_);
  if (layers_->frozen_bytes() == 0 || HoldsLargeCommand()) return;
  const std::uint64_t bytes = layers_->active_bytes();
  exempt_bytes_ = bytes - std::min(bytes, bytes_at_begin_);
}

bool Flusher::HoldsLargeCommand() const {
  return exempt_bytes_ > 0 || IsOverfull(layers_->frozen_bytes());
}

bool Flusher::Freeze() {
  if (!layers_->Freeze()) return false;
  exempt_bytes_ = 0;
  return true;
}

void Flusher::HurryFlush() const {
  engine_->flush_pause.Cancel(Clock::now());
  engine_->listener->pace().Boost();
}

// Sleeps in short steps, so that the end of a flush or compaction ends the delay.
Status Flusher::WaitForCapacity() {
  if (HasCapacity()) return {};
  const std::uint64_t bytes = ThrottledBytes();
  const std::uint64_t added = bytes - (bytes >= bytes_before_batch_ ? bytes_before_batch_ : 0);
  while (true) {
    QUORATE_RETURN_IF_ERROR(FreezeIfFull());
    const ApplyThrottle::Seconds left = Throttle().Delay(added) - (Clock::now() - batch_start_);
    if (left.count() <= 0) break;
    std::this_thread::sleep_for(std::min<ApplyThrottle::Seconds>(left, kThrottleStep));
    NoteProgress();
  }
  batch_start_ = Clock::now();
  bytes_before_batch_ = ThrottledBytes();
  return {};
}

// While the previous layer is being flushed, the full one may grow up to its hard limit.
Status Flusher::FreezeIfFull() {
  if (layers_->active_bytes() < layer_bytes_) return {};
  reclaimer_.OnMemtableFull();
  const MutexLock lock(mutex_);
  while (!Freeze()) {
    if (last_status_ && ThrottledBytes() < layer_bytes_) return {};
    HurryFlush();
    if (last_status_ && ThrottledBytes() < ApplyThrottle::HardLimit(layer_bytes_)) return {};
    QUORATE_RETURN_IF_ERROR(FlushOnce());
  }
  flush_requested_ = true;
  changed_.notify_all();
  return {};
}

// Ordinary batches exceed the hard limit by a few MiB at most.
bool Flusher::IsOverfull(std::uint64_t bytes) const {
  constexpr std::uint64_t kMargin = 16 << 20;
  return bytes > ApplyThrottle::HardLimit(layer_bytes_) + kMargin;
}

// It polls, because mutex_ must not be locked during a batch.
void Flusher::WaitForFrozenLayer(std::uint64_t max_bytes) {
  const std::uint64_t planned_bytes =
      2 * ApplyThrottle::HardLimit(layer_bytes_) + (HoldsLargeCommand() ? 0 : kMaxExcessBytes);
  while (layers_->frozen_bytes() > max_bytes && layers_->bytes() > planned_bytes &&
         !last_attempt_failed_) {
    HurryFlush();
    std::this_thread::sleep_for(kThrottleStep);
    NoteProgress();
  }
}

void Flusher::StartFlush() {
  const MutexLock lock(mutex_);
  Freeze();
  flush_requested_ = true;
  changed_.notify_all();
}

Status Flusher::Flush() {
  const raft::Position target = layers_->applied();
  const MutexLock lock(mutex_);
  while (flushed().index < target.index) {
    Freeze();
    QUORATE_RETURN_IF_ERROR(FlushOnce());
  }
  return {};
}

Status Flusher::FlushOnce() {
  const std::uint64_t before = attempts_;
  flush_requested_ = true;
  changed_.notify_all();
  const ThreadBusy waits_for_flush(false);
  changed_.wait(mutex_, [&]() QUORATE_REQUIRES(mutex_) { return attempts_ > before; });
  return last_status_;
}

void Flusher::Run(const std::stop_token& stop) {
  ::pthread_setname_np(::pthread_self(), "flush");
  StepBack();
  const WatchedThread watched("flush");
  SstIngester ingester(*engine_);
  const auto requested = [this]() QUORATE_REQUIRES(mutex_) { return flush_requested_; };
  const MutexLock lock(mutex_);
  while (changed_.wait(mutex_, stop, requested)) {
    flush_requested_ = false;
    mutex_.unlock();
    Status status = IngestFrozen(ingester, stop);
    last_attempt_failed_ = !status;
    mutex_.lock();
    last_status_ = std::move(status);
    ++attempts_;
    changed_.notify_all();
    if (exempt_bytes_ > 0 && IsOverfull(layers_->active_bytes()) && Freeze())
      flush_requested_ = true;
  }
}

Status Flusher::IngestFrozen(SstIngester& ingester, const std::stop_token& stop) {
  const std::shared_ptr<const Layer> layer = layers_->frozen();
  if (layer == nullptr) return {};
  const ThreadBusy busy(true);
  WaitForCompactions(stop);
  BackgroundRateLimiter& limiter = engine_->listener->pace();
  limiter.BeginFlush(*engine_->db, layer->bytes());
  if (IsOverfull(layer->bytes())) limiter.Boost();
  Status status = ingester.IngestLayer(*layer, [&] {
    WriteRecentChangesFile(*engine_, history_, *layer,
                           RecentChangesBytes(layer->bytes(), layer_bytes_));
    layers_->BeginIngest();
  });
  limiter.EndFlush(*engine_->db);
  if (!status) return status;
  flushed_.Set(layer->last);
  reclaimer_.OnFlushed(*layer);
  on_ingested_(*layer);
  layers_->DropFrozen();
  return {};
}

// RocksDB itself never delays an ingested file, however many it has. Its threads are not watched,
// so their writes count as this thread's progress.
void Flusher::WaitForCompactions(const std::stop_token& stop) const {
  const auto limiter = engine_->listener->pace().limiter();
  while (CountLevel0Files(*engine_->db) >= kMaxFiles && engine_->listener->CompactsRecords() &&
         !stop.stop_requested()) {
    const std::int64_t written = limiter->GetTotalBytesThrough();
    std::this_thread::sleep_for(kCompactionPollInterval);
    if (limiter->GetTotalBytesThrough() != written) NoteProgress();
  }
}

}  // namespace quorate::storage
