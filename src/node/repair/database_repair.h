// This folder repairs a corrupt database, by one rule: the node keeps that database in use until an
// intact one can replace it. Read in this order:
//   database_repair.h   confirms corruption, and chooses the source of the replacement
//   rebuilder.h         brings the replacement up to date
//   apply_stop.h        what the next process must know if an entry has failed
//   flush_schedule.h    how often the corrupt database is flushed meanwhile
//   repair_status.h     the progress that the node reports
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "raft/raft.h"
#include "src/node/repair/apply_stop.h"
#include "src/node/repair/rebuilder.h"
#include "src/node/repair/repair_status.h"
#include "src/node/snapshot/snapshot_installer.h"
#include "src/node/snapshot/snapshot_transfer.h"

namespace quorate::server {

// The source is the node's own log if that is complete, and otherwise a snapshot of the leader. The
// leader verifies every checksum when it takes one, so a snapshot is known to be intact. Event loop
// only.
class DatabaseRepair {
 public:
  struct Deps {
    Host& host;
    raft::Raft& core;
    storage::Log& log;
    storage::FileSystem& files;
    const storage::DataDir& directory;
    const Applier& applier;
    ReadPath& reads;
    SnapshotReceiver& receiver;
    SnapshotInstaller& installer;
    const DiskSpaceMonitor& disk;
    Reporter& reporter;
  };

  // `open` opens the replacement while it is built. `last_stop` comes from the previous process.
  DatabaseRepair(storage::OpenStateMachine open, std::optional<storage::ApplyStop> last_stop,
                 const Deps& deps);

  // Looks for a finding of the state machine, or rechecks a confirmed one. Call it periodically,
  // and after a failed read.
  void Check();
  // Call it in each iteration.
  void Continue(raft::Time now);
  void OnApplyFailed(const storage::Error& error);
  // A request for a snapshot keeps this node from becoming the leader's successor. A node that can
  // still apply entries therefore asks only a leader that reports no corruption.
  void SetLeaderIntact(bool intact) { leader_intact_ = intact; }
  // Other members can report no corruption only because they have not read it yet. An offer is
  // evidence of an intact copy, whether or not this node can accept it.
  void OnSnapshotOffered() { snapshot_offered_ = true; }
  // Tells whether every other member is known to be corrupt.
  void SetPeersCorrupt(bool corrupt) { peers_corrupt_ = corrupt; }
  // Passes a fetched snapshot to the installer, through the rebuilder if it may be too old.
  void OnSnapshotFetched(const raft::SnapshotMark& mark);
  // The installer has replaced a lost or corrupt database.
  void OnReplaced();
  // Starts no further work.
  void Stop() { shutting_down_ = true; }

  bool AcceptsSnapshot() const;
  // True from a finding until it is refuted or the database is replaced.
  bool MayBeCorrupt() const;
  // True if the log should be compacted only for lack of space.
  bool NeedsLog() const;
  // True if the entries up to `index` must not be compacted, even on a full disk.
  bool LogMayBeLastCopy(raft::Index index) const;
  // True if only another member can supply the replacement, and this node is ready to fetch it.
  bool NeedsPeer() const;
  // True if a snapshot does not fit beside the corrupt database.
  bool LacksSpace() const { return deps_.receiver.lacks_space() && !rebuilder_.active(); }
  // Like LacksSpace(), but false if enough space has been freed since the last transfer.
  bool StillLacksSpace() const;
  // The confirmed corruption, or an empty string.
  const std::string& corruption() const { return corruption_; }
  // Meaningful while there is a confirmed corruption.
  RepairStatus status() const;
  // How many corrupt or lost databases this process has replaced.
  std::uint64_t repairs() const { return repairs_; }
  // True if a shutdown must wait.
  bool busy() const { return confirming_ || rebuilder_.busy(); }
  const Rebuilder& rebuilder() const { return rebuilder_; }

 private:
  void Confirm(const std::string& finding);
  void OnConfirmed(const std::string& finding);
  void ScheduleRecheck(bool recurs);
  void OnHealed(const std::string& finding, bool stopped_apply);
  void OnTransient(const std::string& finding, bool stopped_apply);
  void StartRebuild(raft::Position base);
  void OnRebuilt(const storage::Result<raft::Position>& position);
  bool IsReplacing() const;
  bool MayStart(raft::Time now) const;
  bool HasSpace() const;
  bool RebuildLacksSpace() const;
  std::uint64_t SpaceFor(std::uint64_t least_bytes) const;
  std::uint64_t NeededBytes() const;
  RepairStatus::Step CurrentStep() const;
  bool HasCompleteLog() const;
  bool CanUseOwnLog() const;
  bool WantsSnapshot() const;
  void InformCore();

  const Deps deps_;
  Rebuilder rebuilder_;
  std::optional<storage::ApplyStop> last_stop_;
  std::optional<storage::Error> apply_error_;
  std::optional<storage::Error> rebuild_error_;  // of the last rebuild
  std::uint64_t free_before_rebuild_ = 0;        // in bytes
  std::uint64_t repairs_ = 0;
  std::string corruption_;
  raft::Index rebuilt_at_ = 0;
  raft::Time next_attempt_{0};
  raft::Duration pause_{0};
  raft::Time next_recheck_ = raft::Time::max();
  raft::Duration recheck_pause_{0};
  bool may_restart_ = false;  // to try the failed entry again
  bool shutting_down_ = false;
  bool confirming_ = false;
  bool leader_intact_ = false;
  bool snapshot_offered_ = false;  // since the corruption was confirmed
  bool peers_corrupt_ = false;
};

}  // namespace quorate::server
