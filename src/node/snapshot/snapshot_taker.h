// Takes snapshots for followers that need compacted entries, and for backups.
#pragma once

#include <cstdint>
#include <random>
#include <string>

#include "raft/raft.h"
#include "src/node/apply/applier.h"
#include "src/node/data_dir/disk_space_monitor.h"
#include "src/node/host/host.h"
#include "src/node/host/reporter.h"
#include "src/node/snapshot/snapshot_transfer.h"

namespace quorate::server {

// Formats a snapshot's position for messages.
std::string DescribeSnapshotPosition(raft::Position position);

// Decides when a snapshot is taken, and tells the core which one it can offer. The SnapshotSender
// stores and serves the snapshots. Event loop only.
class SnapshotTaker {
 public:
  struct Deps {
    Host& host;
    raft::Raft& core;
    SnapshotSender& sender;
    const Applier& applier;
    // Goes into the snapshot if the state machine has not applied any configuration.
    const raft::Configuration& base_configuration;
    std::mt19937_64& random;  // for snapshot ids
    DiskSpaceMonitor& disk;
    Reporter& reporter;
  };

  SnapshotTaker(raft::Duration retry_delay, const Deps& deps);

  // Takes a snapshot now. `done` may be null. It receives the manifest or the error.
  void Take(SnapshotSender::Taken done);
  // Handles raft::Ready::wants_snapshot. Does nothing while a snapshot is being taken, while the
  // disk is full or the database corrupt, and for `retry_delay` after its own last attempt failed.
  void TakeForFollowers(raft::Time now);

  // The number of snapshots taken since the process started.
  std::uint64_t taken() const { return taken_; }

 private:
  void OnTaken(const storage::Result<storage::Manifest>& manifest,
               const SnapshotSender::Taken& done);

  const raft::Duration retry_delay_;
  const Deps deps_;
  raft::Time not_before_{0};
  std::uint64_t taken_ = 0;
};

}  // namespace quorate::server
