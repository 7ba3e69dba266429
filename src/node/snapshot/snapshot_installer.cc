#include "src/node/snapshot/snapshot_installer.h"

#include <algorithm>
#include <utility>

#include "base/situation.h"
#include "src/node/snapshot/snapshot_conflict.h"
#include "src/node/snapshot/snapshot_taker.h"

namespace quorate::server {

SnapshotInstaller::SnapshotInstaller(storage::OpenStateMachine open, raft::Duration retry_delay,
                                     const Deps& deps)
    : open_(std::move(open)), retry_delay_(retry_delay), deps_(deps) {}

void SnapshotInstaller::OnReady(const raft::SnapshotMark& mark) {
  fetched_ = mark;
  deps_.host.PumpSoon();
}

void SnapshotInstaller::Install() {
  // Clients have read from a corrupt database, so its replacement must not be older.
  const bool wanted = deps_.core.state_damaged()
                          ? fetched_->position.index >= deps_.applier.state().applied().index
                          : deps_.core.WantsInstalled(fetched_->position);
  if (!wanted) return Finish(/*useless=*/false);
  struct Job {
    raft::SnapshotMark mark;
    storage::Result<std::unique_ptr<storage::StateMachine>> state;
  };
  auto job = std::make_shared<Job>();
  job->mark = *fetched_;
  deps_.applier.RunExclusive([this, job] { job->state = OpenAndSwitch(job->mark.position); },
                             [this, job] {
                               deps_.host.PumpSoon();
                               if (!job->state) return OnSwitchFailed(job->state.error());
                               OnSwitched(job->mark, std::move(*job->state));
                             });
}

// Runs on WorkerQueue::kApply.
storage::Result<std::unique_ptr<storage::StateMachine>> SnapshotInstaller::OpenAndSwitch(
    raft::Position position) const {
  auto state = open_(deps_.directory.next_database_path());
  if (!state) return state;
  if ((*state)->applied() != position) {
    return storage::Fail(storage::ErrorCode::kCorrupt,
                         "the snapshot's state is at " +
                             DescribeSnapshotPosition((*state)->applied()) +
                             ", but its manifest specifies " + DescribeSnapshotPosition(position));
  }
  QUORATE_RETURN_IF_ERROR(deps_.directory.SwitchDatabase(position));
  return state;
}

void SnapshotInstaller::OnSwitched(const raft::SnapshotMark& mark,
                                   std::shared_ptr<storage::StateMachine> state) {
  if (ConflictsWithLog(deps_.core, mark.position)) {
    return deps_.listener.OnDatabaseWrong("another member's snapshot at " +
                                          DescribeSnapshotPosition(mark.position) +
                                          " does not match this cluster's history");
  }
  replaced_.push_back(deps_.applier.ReplaceState(std::move(state), mark.position.index));
  const bool repaired = deps_.core.state_lost() || deps_.core.state_damaged();
  QUORATE_SITUATION_IF("snapshot-changes-members",
                       deps_.core.configuration().established &&
                           !deps_.core.log().Matches(mark.position) &&
                           deps_.core.configuration() != mark.configuration);
  deps_.core.OnSnapshotInstalled(deps_.host.Now(), mark);
  if (deps_.receiver.progress()) {  // Otherwise the state comes from this node's log.
    ++installed_;
    deps_.reporter.Info("installed a snapshot at " + DescribeSnapshotPosition(mark.position));
  }
  deps_.listener.OnSnapshotInstalled(mark.position.index);
  Finish(/*useless=*/false);
  if (repaired) deps_.listener.OnDatabaseRepaired();
  // An earlier lack of space concerned the previous database.
  deps_.disk.RecordAttempt(DiskSpaceMonitor::Consumer::kDatabase, /*had_space=*/true);
  deps_.disk.UpdateDiskFull();
  deps_.disk.ScheduleCheck(deps_.host.Now());
}

void SnapshotInstaller::OnSwitchFailed(const storage::Error& error) {
  const std::string reason = "cannot install a snapshot: " + error.message;
  if (error.code == storage::ErrorCode::kIo) return deps_.host.Fatal(reason);
  deps_.reporter.WarnOnce(reason);
  if (error.code != storage::ErrorCode::kNoSpace) return Finish(/*useless=*/true);
  not_before_ = deps_.host.Now() + retry_delay_;
}

void SnapshotInstaller::Finish(bool useless) {
  fetched_.reset();
  deps_.receiver.Finished(useless);
}

void SnapshotInstaller::RemoveReplacedDatabases() {
  const bool in_use = std::any_of(replaced_.begin(), replaced_.end(),
                                  [](const auto& state) { return state.use_count() > 1; });
  if (replaced_.empty() || in_use || deps_.receiver.busy() || fetched_) return;
  struct Job {
    std::vector<std::shared_ptr<storage::StateMachine>> states;
    storage::Status status;
  };
  auto job = std::make_shared<Job>();
  job->states = std::exchange(replaced_, {});
  deps_.host.Run(
      WorkerQueue::kSnapshot,
      [&directory = deps_.directory, job] {
        job->states.clear();
        job->status = directory.RemoveOtherDatabases(/*keep_next=*/true);
      },
      [this, job] {
        if (job->status) return;
        deps_.reporter.Warn("cannot remove an old database: " + job->status.error().message);
      });
}

}  // namespace quorate::server
