// This folder defines what a replica needs from its process: a clock, worker threads, the network,
// and receivers for its results. The server and the simulator each implement it.
//
// Read in this order:
//   host.h                the interface
//   snapshot_messages.h   the messages of a snapshot transfer
//   reporter.h            latencies and log messages
//   steady_clock.h        a clock that never goes back
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "raft/raft.h"
#include "src/node/host/renewal.h"
#include "src/node/host/snapshot_messages.h"
#include "src/node/read/read_path.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

// The queues for blocking work. Each queue runs its jobs one at a time, in order.
enum class WorkerQueue {
  kLog,       // writes and fsyncs the log
  kApply,     // applies entries to the state machine
  kRead,      // reads that may touch the disk
  kPrepare,   // prepares the next log segment, checks the disk, compacts the log
  kSnapshot,  // takes, sends, fetches and verifies snapshots, and flushes the database
  kUrgent,    // short reads that must not wait behind the scans in kRead
};

// The outcome of a write. With any status other than kApplied and kUnknown, the write has certainly
// not been executed.
enum class WriteStatus {
  kApplied,
  kNotLeader,
  kNotBootstrapped,  // the initial members have not all been up together yet
  kOverloaded,       // the backlog is full (raft::Options::max_backlog_bytes, WriteThrottle)
  kDiskFull,         // this node's disk is full, or no quorum has free space
  kFrozen,           // the cluster is frozen (raft::Configuration::frozen)
  kSuperseded,       // another leader's entry took its place
  kShuttingDown,
  kUnknown,  // it is in the log, but this node will not apply that entry itself
};

struct WriteResult {
  WriteStatus status = WriteStatus::kApplied;
  storage::Applied applied;  // with kApplied: the index, the term and the result
};

// The replica calls all methods on the event loop. They may read the state of the replica, but must
// not change it before they return.
class Host {
 public:
  virtual ~Host() = default;

  // Reads CLOCK_BOOTTIME. The result is never cached, because the process may have been suspended
  // since an earlier reading. It never decreases (steady_clock.h).
  virtual raft::Time Now() = 0;
  // How often the underlying clock has gone back (SteadyClock::jumps()).
  virtual std::uint64_t ClockJumps() = 0;
  // Messages may be lost, delayed, duplicated or reordered.
  virtual void Send(raft::Message message) = 0;
  // Sends buffered messages now instead of at the end of the event-loop iteration.
  virtual void SendNow() {}
  // Like Send(), but on a separate peer stream.
  virtual void SendSnapshot(raft::NodeId to, SnapshotMessage message) = 0;
  // Runs `work` on the worker of `queue`, and then `done` on the event loop.
  virtual void Run(WorkerQueue queue, std::function<void()> work, std::function<void()> done) = 0;
  // Schedules one Replica::Pump() after the inputs that are ready now. The delay forms batches.
  virtual void PumpSoon() = 0;
  // The process must stop, because a write or fsync failed or the data directory cannot be trusted.
  // The server logs the reason and aborts.
  virtual void Fatal(const std::string& reason) = 0;
  // The node can continue only in a new process, which should start at once.
  virtual void RequestRestart(const std::string& reason) = 0;
  // This member has been removed from the cluster and may shut down. Called at most once.
  virtual void OnRemoved(const std::string& reason) = 0;

  // The renewals among the unanswered writes. Expiry spares what they renew in time.
  virtual std::vector<Renewal> HeldRenewals() { return {}; }

  // Whether a write with Replica::WriteKind::in_run may now enter the log in `term`. It is asked
  // after all other checks, in the order of the log. Otherwise the write ends with kNotLeader.
  virtual bool MayEnterLog(std::uint64_t /*ticket*/, raft::Term /*term*/) { return true; }

  virtual void OnWrite(std::uint64_t ticket, const WriteResult& result) = 0;
  virtual void OnRead(const Read& read) = 0;
  virtual void OnSoftState(const raft::SoftState& state) = 0;
  // The peer lacks entries that it acknowledged as durable (raft::Ready::forgetful).
  virtual void OnPeerLostEntries(raft::NodeId peer) = 0;
};

}  // namespace quorate::server
