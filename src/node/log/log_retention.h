// Log compaction: how much of the log is kept, and when the database is flushed.
#pragma once

#include <cstdint>
#include <string>

#include "base/file_system.h"
#include "raft/raft.h"
#include "src/node/apply/applier.h"
#include "src/node/data_dir/data_dir.h"
#include "src/node/data_dir/disk_space_monitor.h"
#include "src/node/host/host.h"
#include "src/node/host/reporter.h"
#include "src/node/repair/database_repair.h"
#include "src/node/repair/flush_schedule.h"
#include "src/node/snapshot/snapshot_transfer.h"
#include "storage/log/log.h"

namespace quorate::server {

// Runs the periodic disk check and acts on its result. It compacts the log, flushes the database,
// prepares the next log segment, and passes the measurements to the DiskSpaceMonitor. Only entries
// that the database has flushed are compacted. Event loop only.
class LogRetention {
 public:
  // ReplicaOptions describes these limits.
  struct Limits {
    std::uint64_t log_retain_bytes = 0;
    std::uint64_t log_max_bytes = 0;
    std::uint64_t flush_bytes = 0;
    std::uint64_t snapshot_worth_bytes = 0;
  };
  class Listener {
   public:
    virtual ~Listener() = default;
    // A compaction, a flush or the preparation of a segment has ended, so busy() may have changed.
    virtual void OnRetentionJobDone() = 0;
  };
  struct Deps {
    Host& host;
    raft::Raft& core;
    storage::Log& log;
    storage::FileSystem& files;
    const storage::DataDir& directory;
    const Applier& applier;
    const SnapshotSender& sender;
    const SnapshotReceiver& receiver;
    const DatabaseRepair& repair;
    DiskSpaceMonitor& disk;
    Reporter& reporter;
    Listener& listener;
  };

  LogRetention(const Limits& limits, const Deps& deps) : limits_(limits), deps_(deps) {}

  // Starts a disk check, unless one is running.
  void StartCheck();
  // Makes the applied state durable, because a restart might not reach it again.
  void OnApplyStopped();
  // Creates the next log segment ahead of time. Does nothing while segments are being changed.
  void PrepareSpareSegment();

  // True if a shutdown must wait.
  bool busy() const { return checking_ || changing_segments_ || flushing_; }
  // The number of compactions since the process started.
  std::uint64_t compactions() const { return compactions_; }

 private:
  struct Check;

  // Runs on a worker, so it must not use the core or the disk monitor.
  void Measure(Check& check, const storage::StateMachine& state) const;
  void OnChecked(Check& check);
  raft::Index NeededByFollowers() const;
  raft::Index PinnedBySnapshots() const;
  bool InstallNeedsSegment() const;
  void Compact(raft::Position start);
  void FlushCorruptDatabase();
  void FlushDatabase();

  const Limits limits_;
  const Deps deps_;
  FlushSchedule corrupt_flushes_;
  std::uint64_t applied_bytes_unflushed_ = 0;  // of the log, at the last check
  bool checking_ = false;
  bool changing_segments_ = false;  // Compact() or PrepareSpareSegment() is running
  bool flushing_ = false;
  std::uint64_t compactions_ = 0;
};

}  // namespace quorate::server
