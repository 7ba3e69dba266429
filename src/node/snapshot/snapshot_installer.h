// Replaces this node's database with a snapshot that it has fetched from a peer, or has rebuilt.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "raft/raft.h"
#include "src/node/apply/applier.h"
#include "src/node/data_dir/data_dir.h"
#include "src/node/data_dir/disk_space_monitor.h"
#include "src/node/host/host.h"
#include "src/node/host/reporter.h"
#include "src/node/snapshot/snapshot_transfer.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

// Takes over once the SnapshotReceiver has fetched and verified a snapshot. Switching the file
// CURRENT is the single commit point of an installation. If the node crashes after that and before
// the log is reset, RecoverNode() completes the installation. Event loop only.
class SnapshotInstaller {
 public:
  class Listener {
   public:
    virtual ~Listener() = default;
    // The applier and the core have switched to the snapshot at `index`.
    virtual void OnSnapshotInstalled(raft::Index index) = 0;
    // That snapshot has replaced a lost or corrupt database.
    virtual void OnDatabaseRepaired() = 0;
    virtual void OnDatabaseWrong(const std::string& reason) = 0;
  };
  struct Deps {
    Host& host;
    raft::Raft& core;
    storage::DataDir& directory;
    SnapshotReceiver& receiver;
    Applier& applier;
    DiskSpaceMonitor& disk;
    Reporter& reporter;
    Listener& listener;
  };

  // `open` opens the fetched database. An installation that finds no space is retried after
  // `retry_delay`.
  SnapshotInstaller(storage::OpenStateMachine open, raft::Duration retry_delay, const Deps& deps);

  // The next generation of the database is complete, and holds the state at `mark`.
  void OnReady(const raft::SnapshotMark& mark);
  bool pending() const { return fetched_.has_value(); }
  // True if a snapshot is ready to be installed. No further entries may be applied then, so that
  // the applier becomes idle.
  bool InstallDue() const { return fetched_ && deps_.host.Now() >= not_before_; }
  // Starts the installation, or discards a snapshot that the core no longer needs. Requires
  // InstallDue() and an idle applier.
  void Install();
  // Closes and deletes the replaced databases once no reader uses any of them. Call periodically.
  void RemoveReplacedDatabases();

  // The number of snapshots installed since the process started.
  std::uint64_t installed() const { return installed_; }

 private:
  // Runs on a worker, so it must not use the core or the applier.
  storage::Result<std::unique_ptr<storage::StateMachine>> OpenAndSwitch(
      raft::Position position) const;
  void OnSwitched(const raft::SnapshotMark& mark, std::shared_ptr<storage::StateMachine> state);
  void OnSwitchFailed(const storage::Error& error);
  void Finish(bool useless);

  const storage::OpenStateMachine open_;
  const raft::Duration retry_delay_;
  const Deps deps_;
  std::optional<raft::SnapshotMark> fetched_;  // verified, but not installed yet
  raft::Time not_before_{0};
  std::vector<std::shared_ptr<storage::StateMachine>> replaced_;  // scans may still use them
  std::uint64_t installed_ = 0;
};

}  // namespace quorate::server
