// This folder has the steps between the start of the process and a serving node. Reading order:
//
//   listeners.h           binds the ports
//   recovery.h            this file: opens, bootstraps or restores the data directory
//   disk_checks.h         rejects a disk on which a later flush or snapshot would fail
//   join.h                --join: waits until the cluster admits this node
//   join_responder.h      tells other clusters that this node waits for a different one
//   force_new_cluster.h   --recover-alone: disaster recovery from one surviving node
//   first_index.h         the index at which a restored or recovered cluster starts
//   peer_routes.h         the addresses at which the other members are dialled
#pragma once

#include <memory>
#include <string>

#include "base/file_system.h"
#include "client/common/mutex.h"
#include "raft/types.h"
#include "src/node/data_dir/boot_history.h"
#include "src/node/data_dir/data_dir.h"
#include "src/node/data_dir/rollback_detector.h"
#include "src/node/recovery/recover.h"
#include "src/server/auth/pending_access.h"
#include "src/server/config/options.h"
#include "src/server/util/clock.h"
#include "src/server/util/logger.h"
#include "storage/log/log.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

// The opened data directory and the state that was read from it.
struct Recovered {
  std::unique_ptr<storage::FileSystem> files;
  std::unique_ptr<storage::DataDir> directory;
  storage::Log::Opened log;
  std::unique_ptr<storage::StateMachine> state;
  storage::OpenStateMachine open;
  storage::OpenStateMachine open_for_rebuild;
  std::optional<storage::ApplyStop> last_stop;
  bool state_lost = false;  // the database must be rebuilt from a snapshot
  bool database_set_aside = false;
  RollbackState evidence;
  PendingAccess pending_access;
};

// The current step of startup, which the HTTP port reports during recovery. Thread-safe.
class StartupProgress {
 public:
  void SetActivity(std::string activity);
  // Describes the step, its duration, and how much this process has read and written so far.
  std::string Describe() const;

 private:
  mutable Mutex mutex_;
  std::string activity_ QUORATE_GUARDED_BY(mutex_) = "starting";
  raft::Time since_ QUORATE_GUARDED_BY(mutex_) = BootTime();
};

// Checks that the data directory belongs to this node, recovers the log and opens the database. An
// empty directory is first initialised as --bootstrap, --restore or --join requests. Logs the
// result and the duration. Blocks, and waits indefinitely for disk space or for admission to the
// cluster.
storage::Result<Recovered> Recover(const ServerOptions& options, std::uint64_t cluster_id,
                                   Logger& log, StartupProgress& progress);

}  // namespace quorate::server
