// Flushes frozen memtable layers to RocksDB on a background thread, and applies backpressure to the
// applier.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <thread>

#include "base/result.h"
#include "client/common/mutex.h"
#include "storage/state/db/engine.h"
#include "storage/state/db/memtable_layers.h"
#include "storage/state/db/published_position.h"
#include "storage/state/db/space/reclaimer.h"
#include "storage/state/env/apply_throttle.h"

namespace quorate::storage {

class ChangeLog;
class SstIngester;

// Thread-safe, except that only the applier reports its batches.
class Flusher {
 public:
  // `on_ingested` is called on the flusher's thread after RocksDB
  // has ingested a layer, just before that layer is dropped from `layers`. Each flush also saves
  // the newest part of `history`, which must outlive the flusher.
  Flusher(std::shared_ptr<const Engine> engine, std::shared_ptr<MemtableLayers> layers,
          const DatabaseOptions& options, raft::Position flushed, const ChangeLog& history,
          std::function<void(const Layer&)> on_ingested);
  ~Flusher();
  Flusher(const Flusher&) = delete;
  Flusher& operator=(const Flusher&) = delete;

  // The applier calls this before each batch. It freezes the active layer if that is full, and
  // delays the caller while flushes or compactions are behind (env/apply_throttle.h). Fails with
  // kNoSpace if there is no disk space to flush the previous layer.
  Status BeginBatch();
  // True if BeginBatch() would return at once.
  bool HasCapacity() const;
  // The applier calls this after a batch. If a large command has overfilled the active layer, its
  // flush starts at once, so that the next large command need not wait for all of it.
  void EndBatch();
  // Waits while a layer of more than `max_bytes` is frozen and both layers together are too large,
  // unless the flush has failed. The applier may call it during a batch.
  void WaitForFrozenLayer(std::uint64_t max_bytes);
  EngineLoad load() const { return {.write_pressure = Throttle().pressure()}; }
  void ReclaimSpace() { reclaimer_.OnLowDiskSpace(); }
  void Defragment() const { reclaimer_.Defragment(); }
  // Makes all earlier writes durable. After kNoSpace the caller may retry later.
  Status Flush();
  raft::Position flushed() const { return flushed_.Get(); }

 private:
  using Clock = std::chrono::steady_clock;

  std::int64_t Level0Files() const;
  ApplyThrottle Throttle() const;
  bool IsOverfull(std::uint64_t bytes) const;
  std::uint64_t ThrottledBytes() const;
  void ExemptBatch();
  bool HoldsLargeCommand() const;
  bool Freeze() QUORATE_REQUIRES(mutex_);
  Status WaitForCapacity();
  void HurryFlush() const;
  Status FreezeIfFull();
  void StartFlush();
  // Requests a flush and waits until the next attempt has finished. Releases mutex_ while it waits.
  Status FlushOnce() QUORATE_REQUIRES(mutex_);
  void Run(const std::stop_token& stop);
  Status IngestFrozen(SstIngester& ingest, const std::stop_token& stop);
  void WaitForCompactions(const std::stop_token& stop) const;

  const std::shared_ptr<const Engine> engine_;
  const std::shared_ptr<MemtableLayers> layers_;
  const std::uint64_t layer_bytes_;
  const ChangeLog& history_;
  const std::function<void(const Layer&)> on_ingested_;
  PublishedPosition flushed_;
  std::atomic<bool> last_attempt_failed_{false};
  // What one large command has added to the active layer during a flush. It is not throttled,
  // because small writes would then wait for the whole flush.
  std::atomic<std::uint64_t> exempt_bytes_{0};
  std::uint64_t bytes_at_begin_ = 0;  // of the active layer, in BeginBatch()
  // When WaitForCapacity() last returned, and the size of the layer then. Used by the applier only.
  Clock::time_point batch_start_;
  std::uint64_t bytes_before_batch_ = 0;

  Mutex mutex_;  // locked before the mutexes of layers_
  std::condition_variable_any changed_;
  bool flush_requested_ QUORATE_GUARDED_BY(mutex_) = false;
  std::uint64_t attempts_ QUORATE_GUARDED_BY(mutex_) = 0;
  Status last_status_ QUORATE_GUARDED_BY(mutex_);  // of the last attempt
  Reclaimer reclaimer_;  // destroyed after thread_ has ended, because it cancels compactions
  std::jthread thread_;
};

}  // namespace quorate::storage
