// One simulated machine: its clock, its disk, and the process that runs the real replica on them.
//
//   node.cc           the process, its loop, its threads, messages
//   node_boot.cc      how it starts
//   node_clients.cc   what clients ask of it
//   node_members.cc   who takes part
//
// This folder simulates machines. Read this file, then network.h and tracked_log.h.
//
// Reading order of this folder:
//   node.h          the machine, with startup, clients and membership in node_*.cc
//   network.h       the links between machines
//   tracked_log.h   reports log writes to the checkers
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "src/node/data_dir/data_dir.h"
#include "src/node/recovery/recover.h"
#include "src/node/replica.h"
#include "src/node/host/steady_clock.h"
#include "src/node/data_dir/rollback_detector.h"
#include "tests/sim/runtime/clock.h"
#include "tests/sim/plan/crash_points.h"
#include "tests/sim/runtime/event_queue.h"
#include "tests/sim/checkers/confirmation_audit.h"
#include "tests/sim/checkers/freshness_audit.h"
#include "tests/sim/checkers/history.h"
#include "tests/sim/checkers/invariants.h"
#include "tests/sim/state/model_state_machine.h"
#include "tests/sim/node/network.h"
#include "tests/sim/plan/plan.h"
#include "tests/sim/runtime/trace.h"
#include "tests/sim/disk/virtual_disk.h"
#include "tests/sim/disk/watched_files.h"

namespace quorate::sim {

// What the parts of one run share.
struct Environment {
  const Plan& plan;
  EventQueue& events;
  Trace& trace;
  Invariants& invariants;
  FreshnessAudit& audit;
  Network& network;
  CrashPoints& crash_points;
  // A node has been elected; called on its loop, with its first messages on their way.
  std::function<void(raft::NodeId)> on_leader;
  // All nodes are down, and begin anew from this state.
  std::function<void(const ModelState&)> on_restore;
  // A node has forgotten what it promised, and is told so.
  std::function<void(raft::NodeId, const std::string& why)> on_denounced;
  // A node has applied an entry.
  std::function<void(const AppliedEntry&)> on_applied;
  // A node has ended by itself, not by a fault of the plan: someone must start it again.
  std::function<void(raft::NodeId)> on_ended;
};

struct Request {
  OperationKind kind = OperationKind::kPut;
  std::string key;
  Bytes command;  // writes only
  server::Replica::WriteKind way{};
  server::ReadNeed need{};  // reads only, as the next
  SimTime deadline{0};      // from its arrival
};

enum class ReplyStatus {
  kOk,
  kNotExecuted,  // certain: safe to retry
};

struct Reply {
  ReplyStatus status = ReplyStatus::kOk;
  raft::NodeId leader = raft::kNoNode;  // a hint
  storage::Applied applied;             // writes
  storage::ReadOutcome read;            // reads
  bool met = true;                      // reads: as fresh as asked for
  std::uint64_t incarnation = 0;        // of the history that all this is about
};
using ReplyTo = std::function<void(const Reply&)>;

class Node : private server::Host {
 public:
  Node(const Environment& environment, raft::NodeId id, Random random);
  ~Node() override;

  raft::NodeId id() const { return id_; }
  bool up() const { return replica_ != nullptr; }
  bool down() const { return state_ == State::kDown; }
  // A clean shutdown has begun and not ended.
  bool leaving() const { return leaving_; }
  // Replaced by an empty directory: it must never take part again.
  bool wiped() const { return env_.invariants.wiped(id_); }
  // Its disk is damaged, and it has said so: it does not start.
  bool quarantined() const { return quarantined_; }
  // Whether the cluster must do without it for good.
  bool lost() const { return wiped() || rotten_ || denounced_; }
  // Whether it may have forgotten what it promised, known to anybody or not.
  bool forgot() const { return lost() || rolled_back_; }
  // No data directory: the machine waits until it is to join the cluster.
  bool vacant() const { return vacant_; }
  // Its directory is no member any more, and it knows.
  bool removed() const { return removed_; }
  // The cluster goes on without it.
  bool out() const {
    return wiped() || quarantined_ || vacant_ || removed_ || !env_.invariants.IsMember(id_);
  }
  // Whether `member` is this machine with its present directory, which has forgotten nothing.
  bool Serves(const raft::Member& member) const {
    return !vacant_ && !forgot() && (member.uuid.empty() || member.uuid == uuid_);
  }
  // Of a node that is up.
  const raft::Raft& core() const { return replica_->core(); }
  const ModelStateMachine& state_machine() const {
    return static_cast<const ModelStateMachine&>(replica_->state());
  }
  // What it could say of the age of its own state now.
  std::optional<raft::Duration> Age();

  // What happens to it.
  void Start();
  void Kill();      // the process
  void CutPower();  // the machine
  void ShutDown();  // cleanly; then it is down
  void Wipe();      // of a node that is down
  void Rot();       // the machine is off; a bit of its disk flips
  // Of a node that is down: the directory is thrown away; it does not start before Join().
  void Vacate();
  // Of a vacant one: it starts, with an empty directory that is made to join the cluster.
  void Join();
  // From its next start on, it no longer keeps the cluster at Plan::first_feature_version.
  void Upgrade() { feature_version_ = raft::kFeatureVersion; }
  // On a new disk, whatever became of the old one; of a node that is down.
  void Restore(std::shared_ptr<const ModelState> backup);
  // An image of the disk as it is, of a machine that runs or not. Calling what is returned, while
  // the node is down, makes it the disk again.
  std::function<void()> TakeImage();
  void Pause(SimTime duration);
  void Resume();
  void SlowDisk(SimTime extra) { disk_.SetExtraDelay(extra); }
  // Its clock, under the running process.
  void SetClockBack(raft::Duration by);
  VirtualDisk& disk() { return disk_; }
  void TransferLeadership(raft::NodeId target);
  // Both are called once at most, on its loop; `reply` only if there is something to change.
  using Changed = std::variant<raft::Index, raft::ChangeRejection>;
  void ChangeMembers(std::function<std::vector<raft::MemberChange>()> choose,
                     std::function<void(const Changed&)> reply);
  void ConnectionBroke(raft::NodeId peer);

  // Whether a connection from `peer` is taken, as the transport would decide. If not, that one is
  // told why, and must not take part any more.
  bool Admits(Node& peer);
  // Models the handshake between followers, which exchange no message before their first poll.
  void Denounced(const std::string& why);
  void Deliver(raft::Message message);
  void DeliverSnapshot(raft::NodeId from, server::SnapshotMessage message);
  // `reply` is called at most once, and never if the process ends first.
  void Submit(const Request& request, ReplyTo reply);

 private:
  enum class State { kDown, kBooting, kUp };
  static constexpr std::size_t kLanes = 5;
  struct Job {
    std::function<void()> work;
    std::function<void()> done;
  };
  struct LaneQueue {
    std::deque<Job> jobs;
    bool busy = false;
  };
  struct Waiting {
    Request request;
    ReplyTo reply;
    AskedRead asked;  // reads
  };

  // server::Host
  raft::Time Now() override {
    if (old_reading_) return *old_reading_;
    return steady_clock_->Now([this] { return clock_.Local(env_.events.now()); });
  }
  std::uint64_t ClockJumps() override { return noticed_jumps_ = steady_clock_->jumps(); }
  void Send(raft::Message message) override;
  void SendSnapshot(raft::NodeId to, server::SnapshotMessage message) override;
  void Run(server::WorkerQueue lane, std::function<void()> work, std::function<void()> done) override;
  void PumpSoon() override;
  void Fatal(const std::string& why) override;
  void RequestRestart(const std::string& why) override;
  void OnRemoved(const std::string& why) override;
  void OnWrite(std::uint64_t ticket, const server::WriteResult& result) override;
  void OnRead(const server::Read& read) override;
  void OnSoftState(const raft::SoftState& state) override;
  void OnPeerLostEntries(raft::NodeId peer) override;

  // When its own time was, or will be, `local`.
  SimTime FirstMoment(raft::Time local) const {
    return clock_.FirstMoment(local - steady_clock_->offset());
  }
  void Note(std::string_view what, const std::string& detail = {});
  // Runs `action` on the loop of this life of the process: now, or when it is no longer paused.
  void OnLoop(std::function<void()> action);
  void OnLoopAt(SimTime when, std::function<void()> action);
  void RunOnLoop(const std::function<void()>& action);
  void AfterEvent();
  // Runs `action` with the clock as it was read before the pause that is just over, if the plan
  // asks for that mistake.
  void WithOldClock(WorldControl mistake, const std::function<void()>& action);
  void NoteLease();
  void ScheduleTick();
  void ScheduleFlush(SimTime after);
  void StartJob(std::size_t lane);
  void EndProcess();
  // Passes a crash point; throws Crash if the node dies there.
  void Pass(const std::string& point);
  // Runs a part of the code under test. False if it came to a crash point at which the node dies,
  // at the moment that `when` gives.
  bool Survives(const std::function<void()>& work, const std::function<SimTime()>& when);
  void Die();
  // Its disk has failed a call, or refused one for lack of room, in this life.
  bool DiskFailed() const { return disk_.failures() > failures_at_start_; }
  bool DiskRefused() const { return disk_.refusals() > refusals_at_start_; }

  std::unique_ptr<storage::DataDir> OpenDirectory();
  // What a first boot begins with: log and, from a backup, database.
  storage::Status MakeLog(const std::string& path);
  void Boot();
  // The process gives up at the start, as it should; or a promise is broken.
  void RefuseToStart(const char* invariant, const storage::Error& error);
  bool TailRotted(const storage::LogRecovery& recovery) const;
  storage::Result<std::unique_ptr<storage::StateMachine>> OpenState(const std::string& directory);
  void FinishBoot(storage::RecoveredNode recovered);
  void CheckFreshness();
  bool Greets(Node& peer);
  bool LearnOfRemoval();  // false
  void TakeUpRead(Waiting waiting);
  void ReadOnLane(const server::Read& read);
  void ServeRead(server::Read read, SimTime read_at, const storage::ReadOutcome& outcome);
  // `applied`: by the state that it would have been answered from.
  void RefuseRead(const server::Read& read, raft::Index applied);
  storage::ReadOutcome ReadState(const Waiting& waiting) const;
  void Answer(const Waiting& waiting, Reply reply);

  const Environment& env_;
  const raft::NodeId id_;
  Random random_;
  Clock clock_;
  std::optional<server::SteadyClock> steady_clock_{std::in_place};  // the process's
  VirtualDisk disk_;
  // The same, with crash points: for the node, and for its state machine.
  WatchedFiles files_;
  WatchedFiles state_files_;
  bool bootstrapped_ = false;  // its identity is durable: it must find its directory again
  bool rotten_ = false;
  bool database_damaged_ = false;  // since it was last up
  bool quarantined_ = false;
  bool rolled_back_ = false;  // once, and nobody has found out yet
  bool denounced_ = false;    // found out: it has forgotten what it promised
  bool leaves_ = false;       // it knows that it is no member any more
  bool removed_ = false;      // and so does its directory
  bool vacant_ = false;
  bool joins_ = false;             // its directory was made to join the cluster, not to found it
  std::uint32_t feature_version_;  // the highest that it offers
  raft::Uuid uuid_;
  std::shared_ptr<const ModelState> backup_;  // that first boots begin with; null: none

  // The process.
  State state_ = State::kDown;
  std::uint64_t life_ = 0;  // of the process; what belongs to an earlier one is ignored
  std::unique_ptr<storage::DataDir> directory_;
  std::unique_ptr<server::Replica> replica_;
  server::RollbackState evidence_;
  std::array<LaneQueue, kLanes> lanes_;
  std::map<std::uint64_t, Waiting> waiting_;  // by ticket
  std::uint64_t next_ticket_ = 1;
  ConfirmationAudit confirmation_audit_;
  bool pump_due_ = false;
  std::optional<SimTime> tick_at_;
  std::optional<raft::Time> checked_freshness_;
  raft::Time last_reading_{0};             // of the clock, after the last event
  raft::Time before_pause_{0};             // likewise
  std::uint64_t noticed_jumps_ = 0;        // of the clock, by the replica
  std::optional<raft::Time> old_reading_;  // that is taken for the present one
  bool leaving_ = false;
  bool dying_ = false;  // at a crash point
  std::uint64_t failures_at_start_ = 0;
  std::uint64_t refusals_at_start_ = 0;
  bool ended_ = false;  // by a fatal error or a clean shutdown; takes effect after the event
  SimTime paused_until_{0};
  SimTime resumed_{0};
  std::deque<std::function<void()>> inbox_;  // while paused
};

}  // namespace quorate::sim
