#include "src/node/repair/database_repair.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "base/situation.h"
#include "src/node/recovery/repair.h"
#include "src/node/snapshot/snapshot_conflict.h"

namespace quorate::server {
namespace {

// The pause after a rebuild doubles if that failed, or got no further than the previous one. A
// fault that no new database cures then cannot keep the cluster copying.
constexpr raft::Duration kMinRebuildPause = std::chrono::seconds(1);
constexpr raft::Duration kMaxRebuildPause = std::chrono::minutes(5);
// The pause between rechecks doubles too, because each one reads the bad sector again.
constexpr raft::Duration kMinRecheckPause = std::chrono::seconds(2);
constexpr raft::Duration kMaxRecheckPause = std::chrono::minutes(5);

// A rebuild that lacked space is repeated without the pause once it has a quarter more.
std::uint64_t FreeBytesForRetry(std::uint64_t free_before_rebuild) {
  return free_before_rebuild / 4 * 5;
}

}  // namespace

DatabaseRepair::DatabaseRepair(storage::OpenStateMachine open,
                               std::optional<storage::ApplyStop> last_stop, const Deps& deps)
    : deps_(deps),
      rebuilder_(std::move(open), {deps.host, deps.log, deps.files, deps.directory, deps.applier},
                 [this](const storage::Result<raft::Position>& position) { OnRebuilt(position); }),
      last_stop_(last_stop) {}

void DatabaseRepair::Check() {
  if (deps_.core.state_lost()) {
    // The database that was set aside is worth less than the snapshot that it keeps out.
    if (!LacksSpace()) return;
    return deps_.host.Run(
        WorkerQueue::kSnapshot,
        [this] { static_cast<void>(storage::RemoveCorruptDatabase(deps_.files, deps_.directory)); },
        [] {});
  }
  if (confirming_ || shutting_down_) return;
  if (!corruption_.empty()) {
    if (deps_.host.Now() >= next_recheck_ && !IsReplacing()) Confirm(corruption_);
    return;
  }
  const storage::StateMachine& state = deps_.applier.state();
  if (apply_error_) state.NoteReadError(*apply_error_);
  if (const std::string finding = state.corruption(); !finding.empty()) Confirm(finding);
}

void DatabaseRepair::OnApplyFailed(const storage::Error& error) {
  QUORATE_SITUATION("apply-stopped");
  const raft::Index applied = deps_.applier.state().applied().index;
  deps_.reporter.Warn("cannot apply the log entry after index " + std::to_string(applied) + ": " +
                      error.message);
  apply_error_ = error;
  InformCore();
  const raft::Index served_before = last_stop_ ? last_stop_->served : kNoIndex;
  deps_.reads.OnApplyStopped(applied, served_before, deps_.host.Now());

  const storage::ApplyStop stop{.generation = deps_.directory.current().generation,
                                .applied = applied,
                                .served = deps_.reads.CaughtUp(applied) ? applied : served_before};
  // Restarts cannot form a loop, because each needs a record of progress since the previous one.
  const bool progressed = !last_stop_ || applied > last_stop_->applied;
  auto written = std::make_shared<storage::Status>();
  deps_.host.Run(
      WorkerQueue::kSnapshot,
      [this, stop, written] { *written = WriteApplyStop(deps_.files, deps_.directory, stop); },
      [this, progressed, written] { may_restart_ = progressed && written->has_value(); });
  Check();
}

void DatabaseRepair::Confirm(const std::string& finding) {
  confirming_ = true;
  const auto state = deps_.applier.shared_state();
  auto recurs = std::make_shared<bool>();
  deps_.host.Run(
      WorkerQueue::kSnapshot, [state, recurs] { *recurs = state->ConfirmCorruption(); },
      [this, state, recurs, finding, stopped = apply_error_.has_value()] {
        confirming_ = false;
        deps_.host.PumpSoon();
        if (state != deps_.applier.shared_state()) return;
        ScheduleRecheck(*recurs);
        if (!corruption_.empty()) {
          if (!*recurs && !IsReplacing()) OnHealed(finding, stopped);
          return;
        }
        if (*recurs || (stopped && !may_restart_)) return OnConfirmed(finding);
        OnTransient(finding, stopped);
      });
}

// A disk can fail reads for a while and then recover. Without an intact source, only a recheck ends
// that outage. An entry that fails although the files are intact gets none, because the restarts
// would form a loop.
void DatabaseRepair::ScheduleRecheck(bool recurs) {
  if (corruption_.empty() && !recurs) {
    next_recheck_ = raft::Time::max();
    return;
  }
  recheck_pause_ =
      corruption_.empty() ? kMinRecheckPause : std::min(2 * recheck_pause_, kMaxRecheckPause);
  next_recheck_ = deps_.host.Now() + recheck_pause_;
}

void DatabaseRepair::OnHealed(const std::string& finding, bool stopped_apply) {
  corruption_.clear();
  if (!apply_error_) deps_.core.OnStateIntact();
  OnTransient(finding, stopped_apply);
}

void DatabaseRepair::OnConfirmed(const std::string& finding) {
  corruption_ = finding;
  snapshot_offered_ = false;
  rebuild_error_.reset();
  deps_.receiver.ForgetLackOfSpace();
  deps_.reporter.Warn("found corruption in the database: " + finding);
  InformCore();
}

// A failed command may have changed the state in memory, so only a new process can repeat it.
void DatabaseRepair::OnTransient(const std::string& finding, bool stopped_apply) {
  QUORATE_SITUATION("corruption-transient");
  const std::string text = "a read error did not recur, and the database is intact: " + finding;
  stopped_apply && !shutting_down_ ? deps_.host.RequestRestart(text) : deps_.reporter.Warn(text);
}

void DatabaseRepair::Continue(raft::Time now) {
  if (corruption_.empty() || shutting_down_) return;
  if (MayStart(now) && CanUseOwnLog() && !deps_.receiver.progress()) StartRebuild({});
  rebuilder_.Continue();
  InformCore();
}

void DatabaseRepair::InformCore() {
  deps_.core.OnStateDamaged({.apply_stopped = apply_error_.has_value(),
                             .wants_snapshot = WantsSnapshot(),
                             .replays_from = rebuilder_.unreadable_through()});
}

bool DatabaseRepair::IsReplacing() const {
  return rebuilder_.active() || deps_.installer.pending() || deps_.receiver.progress();
}

// The pause alone must also suffice for a retry, because the free space does not reflect a quota.
bool DatabaseRepair::MayStart(raft::Time now) const {
  if (corruption_.empty() || rebuilder_.active() || deps_.installer.pending()) return false;
  return now >= next_attempt_ ||
         (RebuildLacksSpace() &&
          deps_.disk.usage().free_bytes > FreeBytesForRetry(free_before_rebuild_));
}

bool DatabaseRepair::RebuildLacksSpace() const {
  return rebuild_error_ && rebuild_error_->code == storage::ErrorCode::kNoSpace;
}

// The new database is about as large as the old one, which stays in use meanwhile.
std::uint64_t DatabaseRepair::SpaceFor(std::uint64_t least_bytes) const {
  return std::max(deps_.disk.usage().database_bytes, least_bytes) + deps_.disk.FreeBytesNeeded();
}

// A replay passes through every earlier size of the database, which can approach that of the log.
std::uint64_t DatabaseRepair::NeededBytes() const {
  if (LacksSpace()) return SpaceFor(deps_.receiver.needed_bytes());
  if (!RebuildLacksSpace()) return SpaceFor(0);
  return SpaceFor(
      std::max(deps_.disk.usage().log.disk_bytes, FreeBytesForRetry(free_before_rebuild_)));
}

bool DatabaseRepair::StillLacksSpace() const {
  if (!LacksSpace()) return false;
  const std::uint64_t needed = NeededBytes();
  const bool hit_quota = deps_.receiver.free_at_failure() > needed;
  return hit_quota || deps_.files.FreeBytes(deps_.directory.path()).value_or(0) <= needed;
}

RepairStatus::Step DatabaseRepair::CurrentStep() const {
  using enum RepairStatus::Step;
  if (rebuilder_.active() || deps_.installer.pending()) return kReplaying;
  if (LacksSpace() && leader_intact_) return kNeedsSpace;
  if (deps_.receiver.progress()) return kFetching;
  if (RebuildLacksSpace() || (HasCompleteLog() && !HasSpace())) return kNeedsSpace;
  return rebuild_error_ && (HasCompleteLog() || leader_intact_) ? kRetrying : kNeedsSource;
}

RepairStatus DatabaseRepair::status() const {
  return {.step = CurrentStep(),
          .needed_bytes = NeededBytes(),
          .failure = rebuild_error_ ? rebuild_error_->message : ""};
}

bool DatabaseRepair::HasSpace() const {
  return !deps_.disk.full() && deps_.disk.usage().free_bytes > SpaceFor(0);
}

bool DatabaseRepair::HasCompleteLog() const {
  return deps_.core.log().start().index == 0 && rebuilder_.unreadable_through() == 0;
}

// A replay can fail where a snapshot works, for example if the database was once much larger.
bool DatabaseRepair::CanUseOwnLog() const {
  return HasCompleteLog() && HasSpace() && !(rebuild_error_ && leader_intact_);
}

// The leader's database may be smaller, so the estimate counts only after a snapshot did not fit.
bool DatabaseRepair::NeedsPeer() const {
  return !corruption_.empty() && MayStart(deps_.host.Now()) && !CanUseOwnLog() &&
         (!LacksSpace() || HasSpace());
}

bool DatabaseRepair::WantsSnapshot() const {
  return NeedsPeer() && (leader_intact_ || deps_.receiver.progress());
}

bool DatabaseRepair::MayBeCorrupt() const {
  return !corruption_.empty() || confirming_ || apply_error_ ||
         !deps_.applier.state().corruption().empty();
}

// A complete log is an intact copy. A partial one completes the copy of an intact member that is
// down or behind, because a corrupt member cannot take a snapshot for it. Only a leader knows which
// entries the others have.
bool DatabaseRepair::LogMayBeLastCopy(raft::Index index) const {
  if (!MayBeCorrupt() || (!corruption_.empty() && leader_intact_ && snapshot_offered_))
    return false;
  if (HasCompleteLog()) return true;
  const raft::Raft& core = deps_.core;
  if (core.configuration().members.size() == 1 || peers_corrupt_) return false;
  const auto lacks_entries = [&](const auto& peer) { return peer.second.match < index; };
  return core.role() != raft::Role::kLeader || rebuilder_.active() ||
         std::ranges::any_of(core.progress(), lacks_entries);
}

// The log must leave room for the replacement, unless LogMayBeLastCopy().
bool DatabaseRepair::NeedsLog() const {
  if (corruption_.empty()) return confirming_;
  if (deps_.core.configuration().members.size() == 1) return HasCompleteLog();
  return rebuilder_.active() || WantsSnapshot() || HasSpace();
}

// The receiver and the rebuilder write to the same folder.
bool DatabaseRepair::AcceptsSnapshot() const {
  return !deps_.core.state_damaged() || MayStart(deps_.host.Now());
}

void DatabaseRepair::OnSnapshotFetched(const raft::SnapshotMark& mark) {
  if (corruption_.empty()) return deps_.installer.OnReady(mark);
  if (ConflictsWithLog(deps_.core, mark.position)) return deps_.receiver.Finished(/*useless=*/true);
  QUORATE_SITUATION("repair-from-snapshot");
  if (mark.position.index > deps_.core.commit()) return deps_.installer.OnReady(mark);
  StartRebuild(mark.position);
}

void DatabaseRepair::StartRebuild(raft::Position base) {
  QUORATE_SITUATION_IF("repair-from-log", base.index == 0);
  deps_.reporter.Info(base.index == 0 ? "building a new database from this node's log"
                                      : "building a new database from a snapshot at index " +
                                            std::to_string(base.index));
  free_before_rebuild_ = deps_.disk.usage().free_bytes;
  rebuilder_.Start(base);
}

void DatabaseRepair::OnRebuilt(const storage::Result<raft::Position>& position) {
  const bool progressed = position && std::exchange(rebuilt_at_, position->index) < position->index;
  pause_ =
      progressed ? kMinRebuildPause : std::clamp(2 * pause_, kMinRebuildPause, kMaxRebuildPause);
  rebuild_error_ = position ? std::nullopt : std::optional(position.error());
  next_attempt_ = deps_.host.Now() + pause_;
  // The log contains that position, so the core needs no configuration with it.
  if (position) return deps_.installer.OnReady({*position, {}});
  const std::string reason = "cannot build a new database: " + position.error().message;
  if (position.error().code == storage::ErrorCode::kIo) return deps_.host.Fatal(reason);
  deps_.reporter.WarnOnce(reason);
  deps_.receiver.Finished(/*useless=*/false);  // removes the files
}

void DatabaseRepair::OnReplaced() {
  ++repairs_;
  if (!corruption_.empty()) {
    deps_.reporter.Info("replaced the corrupt database at index " +
                        std::to_string(deps_.applier.applied()));
  }
  corruption_.clear();
  apply_error_.reset();
  last_stop_.reset();
  deps_.host.Run(
      WorkerQueue::kSnapshot,
      [this] { static_cast<void>(storage::FinishDatabaseRepair(deps_.files, deps_.directory)); },
      [] {});
}

}  // namespace quorate::server
