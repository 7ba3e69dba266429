// Frees the disk space of deleted and overwritten keys.
//
// RocksDB compacts only when new tables pile up, and never compacts tombstones that were ingested
// into its last level. A background thread therefore estimates the garbage (garbage_estimator.h),
// picks a key range where enough of it has collected (reclaim_plan.h), and compacts that range.
// It also compacts ranges whose deleted rows take little space but slow reads down (slow_ranges.h).
// A second thread sweeps separate values (value_sweeper.h), and must keep up with all overwrites.
// The first thread also finds the garbage that the estimates miss (defragmenter.h).
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <thread>

#include "storage/state/db/engine.h"
#include "storage/state/db/memtable_layers.h"
#include "storage/state/db/space/defragmenter.h"
#include "storage/state/db/space/garbage_estimator.h"
#include "storage/state/db/space/value_sweeper.h"
#include "storage/state/tombstones/reclaim_plan.h"

namespace quorate::storage {

// Reclaims space in one column family, one step at a time. Not thread-safe.
class FamilyReclaimer {
 public:
  using Step = ReclaimStep;

  FamilyReclaimer(const Engine& engine, std::shared_ptr<MemtableLayers> layers, Family family);

  // Runs at most one plan. Overrides the policy's `free_bytes` and `may_split`.
  Step Run(ReclaimPolicy policy, const std::stop_token& stop);

 private:
  void ChooseSlowRange(const TableInfos& after_flush, const ReclaimPolicy& policy);
  Step CompactSlowRange(const ReclaimPolicy& policy);
  std::optional<ReclaimPlan> PlanFor(const SlowRange& range, const ReclaimPolicy& policy) const;
  bool HasTombstones(const SlowRange& range) const;
  Step TryExecute(const ReclaimPlan& plan);
  bool WaitsForSnapshot(const ReclaimPlan& plan);

  const Engine& engine_;
  const std::shared_ptr<MemtableLayers> layers_;
  const Family family_;
  GarbageEstimator estimator_;
  std::optional<std::uint64_t> awaited_sequence_;  // snapshots older than this must end
  bool failed_ = false;
  std::optional<SlowRange> slow_range_;  // the next one to compact
  raft::Index awaited_flush_ = 0;        // its deletions end at this index
  std::chrono::steady_clock::time_point next_slow_range_;
};

// Runs the background threads. Thread-safe. The destructor permanently cancels all of the engine's
// compactions.
class Reclaimer {
 public:
  // `start_flush` is called on the reclaimer's threads and must not wait for the flush.
  Reclaimer(const Engine& engine, const std::shared_ptr<MemtableLayers>& layers,
            const DatabaseOptions& options, std::function<void()> start_flush);
  ~Reclaimer();
  Reclaimer(const Reclaimer&) = delete;
  Reclaimer& operator=(const Reclaimer&) = delete;

  // For the next few seconds, smaller amounts of garbage are compacted too.
  void OnLowDiskSpace();
  // Makes the reclaimer less eager for a while. As long as memtables keep filling up, RocksDB's own
  // compactions remove the overwritten values.
  void OnMemtableFull();
  void OnFlushed(const Layer& layer) { defragmenter_.OnFlushed(layer); }
  void Defragment() const { defragmenter_.Request(); }

 private:
  using Clock = std::chrono::steady_clock;

  void RunCompactions(const std::stop_token& stop);
  void RunSweeps(const std::stop_token& stop);
  // These two return the pause before the next round.
  Clock::duration CompactOnce(const std::stop_token& stop);
  Clock::duration SweepOnce(const std::stop_token& stop);
  bool IsLowOnSpace() const;
  bool IsBusy() const;
  SweepPolicy ChooseSweepPolicy() const;
  void RequestFlush();

  const Engine& engine_;
  const std::function<void()> start_flush_;
  const DatabaseOptions options_;
  // Only compacting_ uses these two.
  FamilyReclaimer records_;
  FamilyReclaimer rows_;
  Defragmenter defragmenter_;  // compacting_ runs it
  ValueSweeper values_;        // only sweeping_ uses it
  std::atomic<Clock::time_point> next_flush_{};
  std::atomic<Clock::time_point> low_space_until_{};
  std::atomic<Clock::time_point> busy_until_{};
  std::jthread compacting_;
  std::jthread sweeping_;
};

}  // namespace quorate::storage
