// This folder applies committed log entries to the state machine.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "raft/raft.h"
#include "src/node/data_dir/disk_space_monitor.h"
#include "src/node/host/host.h"
#include "src/node/host/reporter.h"
#include "storage/log/log.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

// Owns the state machine and schedules all of the replica's work on WorkerQueue::kApply. Small
// batches are applied on the event loop instead. Event loop only.
class Applier {
 public:
  class Listener {
   public:
    virtual ~Listener() = default;
    // `results` is not empty and has consecutive indexes that end at applied().
    virtual void OnApplied(const std::vector<storage::Applied>& results) = 0;
    // The next entry has met corruption, and this state machine cannot apply it.
    virtual void OnApplyFailed(const storage::Error& error) = 0;
    virtual void OnLogCorrupt(const std::string& reason) = 0;
  };
  struct Deps {
    Host& host;
    const raft::Raft& core;
    storage::Log& log;
    DiskSpaceMonitor& disk;
    const Reporter& reporter;
    Listener& listener;
  };

  Applier(std::unique_ptr<storage::StateMachine> state, const Deps& deps);

  // Allows entries up to `index` to be applied (raft::Ready::apply_to).
  void AdvanceTarget(raft::Index index) { target_ = std::max(target_, index); }
  // True if entries are waiting and the applier is not busy. The next two methods require it.
  bool CanApply() const { return NextIndex() <= target_ && !busy_; }
  // Applies entries on the event loop, if they are few and the state machine can do so at once.
  void TryApplyInline();
  // Starts to apply one batch on the worker. After the disk was full, it waits for the next check.
  void StartBatch();

  // Runs `work` on the worker and then `done` on the event loop. `work` may read data that only
  // the applying thread may use, because nothing is applied inline in the meantime.
  void RunQuery(std::function<void()> work, std::function<void()> done);
  // The same, but the applier is busy() until just before `done` runs. Requires !busy().
  void RunExclusive(std::function<void()> work, std::function<void()> done);
  // Switches to the state machine of a snapshot at `applied` and returns the previous one.
  std::shared_ptr<storage::StateMachine> ReplaceState(std::shared_ptr<storage::StateMachine> state,
                                                      raft::Index applied);
  // Stops applying for good, optionally flushes, and calls `done`. Requires !busy().
  void Close(bool flush, std::function<void()> done);

  bool busy() const { return busy_; }
  // The last index whose result has reached the event loop. The state machine may be ahead.
  raft::Index applied() const { return applied_; }
  storage::StateMachine& state() const { return *state_; }
  // For work on other threads, during which a snapshot may replace the state machine.
  std::shared_ptr<storage::StateMachine> shared_state() const { return state_; }

 private:
  // The log of a restored cluster may start later than the entry after the applied one.
  raft::Index NextIndex() const { return std::max(applied_ + 1, deps_.core.log().first()); }
  void OnBatchApplied(const std::vector<storage::Applied>& results, raft::Time started);
  void OnBatchFailed(const storage::Error& error, bool in_log);

  const Deps deps_;
  std::shared_ptr<storage::StateMachine> state_;  // the worker reads this pointer while busy_
  raft::Index applied_;
  raft::Index target_ = 0;
  bool busy_ = false;
  int running_queries_ = 0;
};

}  // namespace quorate::server
