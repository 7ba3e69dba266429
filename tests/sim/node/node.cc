#include "tests/sim/node/node.h"

#include <iterator>
#include <utility>
#include <variant>
#include <vector>

#include "base/assert.h"
#include "raft/format.h"

namespace quorate::sim {
namespace {

struct SendPoints {
  explicit SendPoints(const std::string& name)
      : before("before send " + name), after("after send " + name) {}
  std::string before;
  std::string after;
};

const SendPoints& PointsOf(const raft::Message& message) {
  static constexpr const char* kNames[] = {
      "vote request",     "vote reply",      "append",         "append reply",
      "heartbeat",        "heartbeat reply", "snapshot offer", "read index request",
      "read index reply", "timeout now",     "poll",           "poll reply"};
  static_assert(std::size(kNames) == std::variant_size_v<raft::MessageBody>);
  static const std::vector<SendPoints> kPoints(std::begin(kNames), std::end(kNames));
  return kPoints[message.body.index()];
}

}  // namespace

Node::Node(const Environment& environment, raft::NodeId id, Random random)
    : env_(environment),
      id_(id),
      random_(random),
      clock_(raft::Time{random_.Between(100'000'000'000, 1'000'000'000'000)},
             random_.Between(-env_.plan.drift_ppm_max, env_.plan.drift_ppm_max)),
      disk_(env_.plan.disk, random_.Fork()),
      files_(disk_, NodeSubject, [this](const std::string& point) { Pass(point); }),
      state_files_(disk_, StateSubject, [this](const std::string& point) { Pass(point); }),
      vacant_(static_cast<int>(id) > env_.plan.nodes),
      feature_version_(env_.plan.first_feature_version) {
  if (env_.plan.world_control == WorldControl::kLyingDisk) disk_.BreakSyncs();
}

Node::~Node() {
  EndProcess();
}

void Node::Note(std::string_view what, const std::string& detail) {
  env_.trace.Event(env_.events.now(), id_, what, {}, [&detail] { return detail; });
}

// The life of the process.

void Node::Start() {
  if (state_ != State::kDown || quarantined_ || vacant_ || removed_) return;
  state_ = State::kBooting;
  Note("start");
  disk_.Begin(env_.events.now());
  failures_at_start_ = disk_.failures();
  refusals_at_start_ = disk_.refusals();
  Survives([this] { Boot(); }, [this] { return disk_.End(); });
}

void Node::Pass(const std::string& point) {
  // A death while it notes its removal only means that it finds out once more.
  if (dying_ || wiped() || denounced_ || point.find("removal mark") != std::string::npos) return;
  if (state_ == State::kBooting) return env_.crash_points.Pass("boot: " + point);
  env_.crash_points.Pass(point);
}

bool Node::Survives(const std::function<void()>& work, const std::function<SimTime()>& when) {
  try {
    work();
    return true;
  } catch (const Crash& crash) {
    Note("dies", std::string(crash.point));
    dying_ = true;
    if (when() <= env_.events.now()) {
      Die();
    } else {
      env_.events.At(when(), [this, life = life_] {
        if (life == life_) Die();
      });
    }
    return false;
  }
}

void Node::Die() {
  if (random_.Chance(0.5)) {
    CutPower();
  } else {
    Kill();
  }
  env_.on_ended(id_);
}

void Node::EndProcess() {
  ++life_;
  state_ = State::kDown;
  for (LaneQueue& lane : lanes_) lane = {};
  inbox_.clear();
  waiting_.clear();
  replica_.reset();
  steady_clock_.emplace();
  noticed_jumps_ = 0;
  directory_.reset();
  pump_due_ = leaving_ = ended_ = dying_ = false;
  tick_at_.reset();
  checked_freshness_.reset();
  env_.invariants.OnLease(id_, 0, SimTime{0});
  paused_until_ = SimTime{0};
}

void Node::Kill() {
  Note("killed");
  EndProcess();
  disk_.KillProcess(env_.events.now());
  env_.invariants.record(id_).Killed(env_.events.now());
}

void Node::CutPower() {
  Note("power-cut");
  EndProcess();
  disk_.CutPower(env_.events.now());
  env_.invariants.record(id_).PowerCut(env_.events.now());
}

// Who would join again is told that its id has a directory. A sole founder would found another
// cluster, and nobody can tell it: operators must not let it.
void Node::Wipe() {
  const bool sole = env_.plan.nodes == 1 && env_.plan.newcomers > 0;
  if (vacant_ || joins_ || sole) return Vacate();
  QUORATE_ASSERT(down(), "only a directory that is not in use is replaced");
  Note("wiped");
  disk_.Wipe();
  bootstrapped_ = false;
  env_.invariants.OnWipe(id_);
}

void Node::Restore(std::shared_ptr<const ModelState> backup) {
  QUORATE_ASSERT(down(), "only a directory that is not in use is replaced");
  Note("restored", "from index " + std::to_string(backup->at.index));
  disk_.Wipe();
  bootstrapped_ = rotten_ = quarantined_ = rolled_back_ = denounced_ = false;
  backup_ = std::move(backup);
}

std::function<void()> Node::TakeImage() {
  Note("image");
  const SimTime now = env_.events.now();
  return [this, disk = disk_.Image(now), promises = env_.invariants.OnImage(now, id_)] {
    QUORATE_ASSERT(down(), "only a disk that is not in use is replaced");
    Note("rolled-back");
    disk_.Restore(disk);
    rolled_back_ = true;
    promises();
  };
}

void Node::Rot() {
  CutPower();
  if (const auto where = disk_.Rot()) {
    Note("rotten", *where);
    rotten_ = true;
  }
}

void Node::ShutDown() {
  OnLoop([this] {
    Note("shutting-down");
    leaving_ = true;
    replica_->Shutdown([this] {
      Note("shut-down");
      ended_ = true;
    });
  });
}

void Node::Pause(SimTime duration) {
  if (!up()) return;
  Note("pause", std::to_string(duration.count()) + " us");
  paused_until_ = std::max(paused_until_, env_.events.now() + duration);
  env_.events.At(paused_until_, [this, life = life_] {
    if (life == life_ && env_.events.now() >= paused_until_) Resume();
  });
}

void Node::Resume() {
  paused_until_ = SimTime{0};
  resumed_ = env_.events.now();
  Note("resume", std::to_string(inbox_.size()) + " events waiting");
  // Everything that piled up arrives in one burst.
  std::deque<std::function<void()>> burst = std::exchange(inbox_, {});
  before_pause_ = last_reading_;
  for (std::uint64_t life = life_; !burst.empty() && life == life_; burst.pop_front()) {
    RunOnLoop(burst.front());
  }
}

void Node::SetClockBack(raft::Duration by) {
  Note("clock-back", std::to_string(by.count()) + " us");
  clock_.GoBack(by);
  env_.audit.OnClockBack(id_);
}

// The loop.

void Node::OnLoop(std::function<void()> action) {
  if (!up()) return;
  if (paused_until_ > env_.events.now()) {
    inbox_.push_back(std::move(action));
  } else {
    RunOnLoop(action);
  }
}

void Node::OnLoopAt(SimTime when, std::function<void()> action) {
  env_.events.At(when, [this, life = life_, action = std::move(action)]() mutable {
    if (life == life_) OnLoop(std::move(action));
  });
}

void Node::RunOnLoop(const std::function<void()>& action) {
  if (Survives(action, [this] { return env_.events.now(); })) AfterEvent();
}

void Node::AfterEvent() {
  if (!up()) return;
  if (ended_) {
    Kill();
    env_.on_ended(id_);
    return;
  }
  if (!wiped()) {
    NoteLease();
    env_.invariants.OnEvent(env_.events.now(), core());
    CheckFreshness();
  }
  last_reading_ = Now();
  ScheduleTick();
}

void Node::WithOldClock(WorldControl mistake, const std::function<void()>& action) {
  const bool stopped = resumed_ == env_.events.now();
  if (stopped && env_.plan.world_control == mistake) old_reading_ = before_pause_;
  action();
  old_reading_.reset();
}

// A jump of the clock that has not been noticed will be before anything is read.
void Node::NoteLease() {
  static_cast<void>(Now());  // as a read does first; the last event need not have
  const auto until = core().lease_until();
  const bool noticed = noticed_jumps_ == steady_clock_->jumps();
  const bool holds = until && noticed && core().CommittedUnderLease(*until - raft::Duration(1));
  env_.invariants.OnLease(id_, core().term(), holds ? FirstMoment(*until) : SimTime{0});
}

void Node::CheckFreshness() {
  const auto& fresh = core().anchor();
  if (!fresh || fresh->at == checked_freshness_) return;
  if (fresh->at > Now()) return;  // read before the clock went back, which is about to be noticed
  checked_freshness_ = fresh->at;
  // Within one microsecond of the clock the order of events is not known to the node.
  const SimTime at = FirstMoment(fresh->at) - SimTime{1};
  env_.invariants.OnFreshness(id_, at, fresh->index);
  env_.audit.OnAnchor(env_.events.now(), id_, at, fresh->index, core().applied());
}

void Node::ScheduleTick() {
  if (pump_due_) return;  // what is due may be settled by it
  const SimTime due = std::max(FirstMoment(replica_->NextDeadline()), env_.events.now());
  if (tick_at_ && *tick_at_ <= due) return;
  tick_at_ = due;
  OnLoopAt(due, [this, due] {
    if (tick_at_ != due) return;
    tick_at_.reset();
    if (Now() >= replica_->NextDeadline()) replica_->Tick();
  });
}

// One at a time: the next begins after the one before has ended.
void Node::ScheduleFlush(SimTime after) {
  OnLoopAt(after + random_.Interval(env_.plan.flush_mean), [this] {
    // As RocksDB does by itself when its memory is full; an error shows at the next apply.
    disk_.Begin(env_.events.now());
    const auto flush = [this] {
      static_cast<void>(const_cast<ModelStateMachine&>(state_machine()).Flush());
    };
    if (Survives(flush, [this] { return disk_.End(); })) ScheduleFlush(disk_.End());
  });
}

void Node::PumpSoon() {
  if (std::exchange(pump_due_, true)) return;
  OnLoopAt(env_.events.now() + SimTime{random_.Between(1, 20)}, [this] {
    pump_due_ = false;
    replica_->Pump();
  });
}

void Node::Run(server::WorkerQueue lane, std::function<void()> work, std::function<void()> done) {
  LaneQueue& queue = lanes_[static_cast<std::size_t>(lane)];
  queue.jobs.push_back({std::move(work), std::move(done)});
  if (!queue.busy) StartJob(static_cast<std::size_t>(lane));
}

// The work happens in one moment and its syncs count when their time has passed; until then a crash
// undoes them.
void Node::StartJob(std::size_t lane) {
  lanes_[lane].busy = true;
  const SimTime wake_up{random_.Between(1, 40)};
  OnLoopAt(env_.events.now() + wake_up, [this, lane] {
    disk_.Begin(env_.events.now());
    const auto moment = [this] { return disk_.End(); };
    if (!Survives([this, lane] { lanes_[lane].jobs.front().work(); }, moment)) return;
    const SimTime end = disk_.End() + SimTime{random_.Between(1, 60)};
    env_.trace.Event(env_.events.now(), id_, "work",
                     {lane, static_cast<std::uint64_t>(end.count())}, [this, lane, end] {
                       return "lane " + std::to_string(lane) + " takes " +
                              std::to_string((end - env_.events.now()).count()) + " us";
                     });
    OnLoopAt(end, [this, lane] {
      LaneQueue& queue = lanes_[lane];
      const Job job = std::move(queue.jobs.front());
      queue.jobs.pop_front();
      queue.busy = false;
      job.done();
      if (!queue.busy && !queue.jobs.empty()) StartJob(lane);
    });
  });
}

void Node::Fatal(const std::string& why) {
  Note("fatal", why);
  // A disk that fails is the one good reason; a damaged one another. A full one is none.
  // Nor is a directory that was replaced while the cluster was being founded.
  if (!lost() && !DiskFailed() && env_.invariants.founded())
    Violate("healthy-nodes-run-on", "node " + std::to_string(id_) + ": " + why);
  quarantined_ = quarantined_ || denounced_;
  ended_ = true;
}

void Node::RequestRestart(const std::string& why) {
  Note("starts again", why);
  ended_ = true;
}

void Node::OnSoftState(const raft::SoftState& state) {
  env_.trace.Event(env_.events.now(), id_, "role",
                   {static_cast<std::uint64_t>(state.role), state.term, state.leader}, [&state] {
                     return std::string(raft::ToString(state.role)) + " term " +
                            std::to_string(state.term) + " leader " + std::to_string(state.leader);
                   });
  if (state.role == raft::Role::kLeader && wiped()) {
    Violate("replaced-directory-never-leads",
            "node " + std::to_string(id_) + " leads term " + std::to_string(state.term));
  }
  if (state.role == raft::Role::kLeader && env_.on_leader) env_.on_leader(id_);
}

// Messages.

void Node::Send(raft::Message message) {
  env_.invariants.record(id_).Covered(state_machine().flushed().index);
  env_.invariants.OnSend(env_.events.now(), core(), message);
  confirmation_audit_.OnSend(core(), message);
  const SendPoints& points = PointsOf(message);
  Pass(points.before);
  env_.network.Send(std::move(message));
  Pass(points.after);
}

void Node::SendSnapshot(raft::NodeId to, server::SnapshotMessage message) {
  const bool request = std::holds_alternative<server::SnapshotRequest>(message);
  const std::string point = request ? "send snapshot request" : "send snapshot reply";
  Pass("before " + point);
  env_.network.SendSnapshot(id_, to, std::move(message));
  Pass("after " + point);
}

void Node::DeliverSnapshot(raft::NodeId from, server::SnapshotMessage message) {
  OnLoop([this, from, message = std::move(message)] { replica_->ReceiveSnapshot(from, message); });
}

void Node::Deliver(raft::Message message) {
  OnLoop([this, message = std::move(message)]() mutable {
    env_.trace.Event(env_.events.now(), id_, "receive", {Digest(message)},
                     [&message] { return raft::ToString(message); });
    confirmation_audit_.OnReceive(core(), message);
    WithOldClock(WorldControl::kOldVoteClock, [&] { replica_->Receive(std::move(message)); });
  });
}

void Node::TransferLeadership(raft::NodeId target) {
  OnLoop([this, target] {
    // Every fourth leader does not wait for the target's log, as if it could not replicate.
    const bool gives_way = replica_->core().term() % 4 == 0;
    Note(gives_way ? "give way" : "transfer", "to " + std::to_string(target));
    if (gives_way) return replica_->GiveWay(target);
    replica_->TransferLeadership(target);
  });
}

void Node::ConnectionBroke(raft::NodeId peer) {
  OnLoop([this, peer] { replica_->OnUnreachable(peer); });
}

}  // namespace quorate::sim
