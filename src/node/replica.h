// The replica driver: feeds the consensus core, and carries out what it asks for on the log, the
// state machine and the network. The server runs it on threads and sockets; the simulator runs the
// same code on a virtual clock, network and disk. Everything but the work handed to Host::Run
// happens on one thread, the loop.
//
// Replica passes each input to the part that handles it, and orders the steps of one iteration.
// Read replica.cc first, then the folders, each starting with the header named here:
//
//   host/host.h                     what a replica needs from its process
//   write/write_path.h              writes: admission, proposal, completion
//   log/log_writer.h                appends to the log; log compaction
//   apply/applier.h                 applies committed entries
//   read/read_path.h                reads, and their freshness
//   expiry/expiry_driver.h          the cluster clock; expiry of sessions and of keys with a TTL
//   snapshot/snapshot_transfer.h    taking, sending, fetching and installing snapshots
//   data_dir/data_dir.h             the data directory, its free space, rollback detection
//   recovery/recover.h              startup after a crash, restore, repair, forcing a new cluster
//   repair/database_repair.h        replaces a corrupt database
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <random>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "base/key_set.h"
#include "raft/raft.h"
#include "src/node/apply/applier.h"
#include "src/node/data_dir/data_dir.h"
#include "src/node/data_dir/disk_space_monitor.h"
#include "src/node/expiry/expiry_driver.h"
#include "src/node/host/host.h"
#include "src/node/host/reporter.h"
#include "src/node/log/log_retention.h"
#include "src/node/log/log_writer.h"
#include "src/node/read/read_path.h"
#include "src/node/repair/database_repair.h"
#include "src/node/snapshot/snapshot_installer.h"
#include "src/node/snapshot/snapshot_taker.h"
#include "src/node/snapshot/snapshot_transfer.h"
#include "src/node/write/write_path.h"
#include "storage/log/log.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

struct ReplicaOptions {
  raft::Options raft;
  SnapshotOptions snapshots;

  // The log is kept for followers that were away: at least this much of it behind what the state
  // machine has flushed, and for live ones that lag up to log_max_bytes.
  std::uint64_t log_retain_bytes = 256 << 20;
  std::uint64_t log_max_bytes = 1 << 30;
  // Log behind the last flush of the state machine that asks for the next one: it must be read and
  // applied again at a start.
  std::uint64_t flush_bytes = 256 << 20;
  // A follower that lacks more log than this, and more than the database has bytes, gets a
  // snapshot.
  std::uint64_t snapshot_worth_bytes = 64 << 20;
  // With less room on the disk, entries are refused, and the log is cut as far as can be.
  std::uint64_t min_free_bytes = 128 << 20;
  // With a larger database, a leader takes no more writes from clients. 0: no limit.
  std::uint64_t max_database_bytes = 0;
  // How often all that is looked at.
  raft::Duration check_every{1'000'000};
};

// What a replica is opened with. Files and directory must outlive it.
struct ReplicaStorage {
  storage::FileSystem& files;
  storage::DataDir& directory;
  storage::Log::Opened log;
  std::unique_ptr<storage::StateMachine> state;
  storage::OpenStateMachine open;  // opens another generation of the database
  raft::Origin origin{};           // of a cluster that is not founded yet
  bool state_lost = false;         // RecoveredNode::state_lost
  // Like `open`, with little memory, because the current database stays open.
  storage::OpenStateMachine open_for_rebuild = open;
  std::optional<storage::ApplyStop> last_stop{};
};

// Since the start.
struct ReplicaCounters {
  std::uint64_t snapshots_taken = 0;
  std::uint64_t snapshots_installed = 0;
  std::uint64_t log_cuts = 0;
};

class Replica final : private Applier::Listener,
                      private LogRetention::Listener,
                      private LogWriter::Listener,
                      private SnapshotInstaller::Listener,
                      private WritePath::Listener {
 public:
  // `host` must outlive the replica. Nothing runs before the first Pump().
  Replica(const ReplicaOptions& options, const raft::Self& self, ReplicaStorage storage, Host& host,
          std::uint64_t seed);
  ~Replica() override;
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  // Inputs. Each asks the host for a Pump(). Tickets are the caller's, and come back exactly once.

  void Receive(raft::Message message);
  void ReceiveSnapshot(raft::NodeId from, const SnapshotMessage& message);
  void OnUnreachable(raft::NodeId peer);
  void OnAppendArriving(raft::NodeId from);
  void Tick();  // at or after NextDeadline()
  raft::Time NextDeadline() const;

  // The encoded command is copied, to what log, followers and state machine share. Answered by
  // Host::OnWrite, unless the process ends: an outcome that no one can know yet stays open, so give
  // each ticket a deadline of your own. `stamped`: what it does depends on the cluster clock, which
  // it takes along (wire::Command.stamp_us).
  struct WriteKind {
    bool stamped = false;
    bool adds = true;    // to the database; else it is taken up however large that is
    bool accepted_when_frozen = false;  // it also bypasses the limit on the write backlog
    bool may_overtake = false;          // it bypasses the WriteThrottle, as expiry does
    bool in_run = false;                // see Host::MayEnterLog()
    // A stamped write may be held until this time, to share an append. It is stamped when the wait
    // ends. Any write that is not held ends the wait, so writes keep their order.
    std::optional<raft::Time> hold_until{};
  };
  void Write(std::string_view command, WriteKind kind, std::uint64_t ticket);
  std::size_t held_writes() const { return held_.all().size(); }
  // Ends the wait of all held writes.
  void ReleaseHeldWrites();
  // Proposes a Verify command of the whole state, if this node leads. Nobody is answered.
  void ProposeVerification();
  // Decides about a read what can be decided at once: true, and read.decision says how. False: give
  // it a ticket and WaitForRead(), which Host::OnRead answers exactly once, by the read's deadline.
  // `now`: host.Now(), read after the request was dequeued. The state is to be read afterwards.
  bool DecideRead(Read& read, raft::Time now) {
    reads_.NoteClock(host_.ClockJumps());
    return reads_.Decide(read, state().applied().index, now);
  }
  // For a strong-local read of `spans`, before DecideRead() and with the same `now`.
  void TryLocalRead(Read& read, std::span<const KeySet::Span> spans, raft::Time now);
  // ReadPath::DecideAgain().
  bool DecideAgain(Read& read, raft::Index index, raft::Time read_at) {
    reads_.NoteClock(host_.ClockJumps());
    return reads_.DecideAgain(read, index, read_at);
  }
  void WaitForRead(Read read);
  const ReadPath& reads() const { return reads_; }
  raft::Duration confirmation_time() const { return reads_.confirmation_time(); }

  // raft::Raft::TransferLeadership().
  std::variant<raft::NodeId, raft::ChangeRejection> TransferLeadership(raft::NodeId target);
  // raft::Raft::GiveWay().
  void GiveWay(raft::NodeId successor);
  // raft::Raft::ChangeMembers(), and what its configurations say of the outcome.
  std::variant<raft::Index, raft::ChangeRejection> ChangeMembers(
      std::span<const raft::MemberChange> changes, bool force = false);
  void OnPeerFeatures(raft::NodeId peer, std::uint32_t features, std::uint32_t hold = 0);
  // Takes a snapshot now, keeps it for others as SnapshotSender does, and cuts the log as far as
  // that allows. `done` gets it, or why there is none.
  void TakeSnapshot(SnapshotSender::Taken done) { taker_.Take(std::move(done)); }
  // Answers from the snapshots that are kept, for clients that fetch one.
  SnapshotSender& snapshots() { return sender_; }

  void Pump();

  // Bytes that were durable are damaged: this node may have forgotten what it promised. It says so
  // on its disk, so that it never starts again as it is, and ends.
  void Quarantine(const std::string& why);
  // A client's read has met corruption.
  void OnCorruptRead(const std::string& why);
  void SetLeaderIntact(bool intact) { repair_.SetLeaderIntact(intact); }
  void SetPeersCorrupt(bool corrupt) { repair_.SetPeersCorrupt(corrupt); }
  // Restarts with an empty database, because the corrupt one must make room and others have copies.
  // On a completely full disk it returns, and the node keeps voting.
  void RebuildState(const std::string& why);
  // The cluster goes on without this data directory for good, as its log says, or a peer.
  void Removed(const std::string& why);
  // Its disk fails: it ends.
  void Fail(const std::string& why) { host_.Fatal(why); }

  // Stops taking writes, lets the log and the state machine finish, marks a clean shutdown; then
  // calls `done`, on the loop.
  void Shutdown(std::function<void()> done);

  // What it knows.

  const raft::Raft& core() const { return core_; }
  // Its data directory was made to found a cluster, not to join one. Once that is established it no
  // longer matters.
  bool IsFounder() const { return !base_configuration_.members.empty(); }
  // By which clients know the cluster; 0 until its founding is decided.
  std::uint64_t cluster_id() const;
  // In us. About: a member that has just started may be kStampEvery behind.
  std::uint64_t ClusterClock() const { return expiry_.ClusterClock(); }
  const storage::StateMachine& state() const { return applier_.state(); }
  // For work off the loop: a snapshot may replace the state machine meanwhile.
  std::shared_ptr<const storage::StateMachine> shared_state() const {
    return applier_.shared_state();
  }
  const ReplicaOptions& options() const { return options_; }
  const DiskSpaceMonitor& disk() const { return disk_; }
  const DatabaseRepair& repair() const { return repair_; }
  // Of writes that Host::OnWrite has not answered, or answers just now.
  const Timeline& timeline() const { return writes_.timeline(); }
  ReplicaCounters counters() const {
    return {taker_.taken(), installer_.installed(), retention_.compactions()};
  }
  std::optional<SnapshotProgress> fetching() const { return receiver_.progress(); }
  void Observe(ReplicaObserver observer) { reporter_.set_observer(std::move(observer)); }

 private:
  // The listeners of the parts.
  void OnLogDurable(raft::Time now) override { writes_.OnLogDurable(now); }
  void OnApplied(const std::vector<storage::Applied>& results) override;
  void OnInternalWriteDone(WriteStatus status) override { expiry_.OnCommandDone(status); }
  void OnSnapshotInstalled(raft::Index index) override;
  void OnApplyFailed(const storage::Error& error) override;
  void OnLogCorrupt(const std::string& reason) override { Quarantine(reason); }
  void OnDatabaseWrong(const std::string& reason) override;
  void OnDatabaseRepaired() override { repair_.OnReplaced(); }
  void OnRetentionJobDone() override { MaybeFinishShutdown(); }

  bool MayHoldWrites(raft::Time now) const;
  void ProposeHeldWrites();
  void CarryOut(raft::Ready ready);
  void Fetch(const raft::FetchRequest& request);
  bool MayApply() const;
  void CheckDisk(raft::Time now);
  void CheckMembership();
  void RestartWithoutDatabase(const std::string& why, const storage::Status& marked);
  void MaybeFinishShutdown();

  const ReplicaOptions options_;
  Host& host_;
  storage::FileSystem& files_;
  storage::DataDir& directory_;
  std::unique_ptr<storage::Log> log_;
  const raft::Configuration base_configuration_;  // if the state machine has applied none
  std::mt19937_64 random_;
  raft::Raft core_;

  // Each part depends only on those above it, except through callbacks.
  Reporter reporter_;
  DiskSpaceMonitor disk_;
  Applier applier_;
  ReadPath reads_;
  WritePath writes_;
  ExpiryDriver expiry_;
  SnapshotSender sender_;
  SnapshotTaker taker_;
  SnapshotReceiver receiver_;
  SnapshotInstaller installer_;
  DatabaseRepair repair_;
  LogRetention retention_;
  LogWriter log_writer_;

  Proposals held_;                             // see WriteKind::hold_until
  raft::Time release_at_ = raft::Time::max();  // the maximum exactly while held_ is empty

  bool removed_ = false;
  bool shutting_down_ = false;
  std::function<void()> shutdown_done_;
};

}  // namespace quorate::server
