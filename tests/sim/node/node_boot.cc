// Node startup, from opening the data directory to a running replica.
#include <utility>

#include "raft/format.h"
#include "tests/sim/node/node.h"
#include "tests/sim/node/tracked_log.h"

namespace quorate::sim {
namespace {

constexpr char kDirectory[] = "/node/data";
constexpr char kDamageMark[] = "/node/data/DAMAGED";
constexpr std::uint64_t kClusterId = 0x5155'4f52'4154'4531ULL;

raft::Configuration InitialConfiguration(int nodes) {
  std::vector<raft::Member> members;
  for (int id = 1; id <= nodes; ++id) {
    members.push_back({static_cast<raft::NodeId>(id), {}, "node" + std::to_string(id)});
  }
  return raft::Configuration::Bootstrap(std::move(members));
}

}  // namespace

std::unique_ptr<storage::DataDir> Node::OpenDirectory() {
  const storage::DataDir::Expected expected{kClusterId, id_};
  auto opened = storage::DataDir::Open(files_, kDirectory, expected);
  if (opened) return std::move(*opened);
  const bool first_boot = opened.error().code == storage::ErrorCode::kNotFound && !bootstrapped_;
  if (!first_boot) {
    RefuseToStart("directory-survives", opened.error());
    return nullptr;
  }
  const bool impostor = wiped() && env_.plan.world_control == WorldControl::kWipedVoter;
  const raft::Uuid uuid = impostor ? uuid_ : raft::Uuid{random_.Next(), random_.Next()};
  const std::uint64_t origin = backup_ == nullptr ? 0 : backup_->at.index;
  auto made = storage::DataDir::Bootstrap(
      files_, kDirectory, expected, uuid, [this](const std::string& path) { return MakeLog(path); },
      origin);
  if (made) return std::move(*made);
  RefuseToStart("first-boot-succeeds", made.error());
  return nullptr;
}

storage::Status Node::MakeLog(const std::string& path) {
  raft::SnapshotMark start;
  if (!joins_) start.configuration = InitialConfiguration(env_.plan.nodes);
  if (backup_ != nullptr) {
    ModelState state = *backup_;
    state.configuration = start.configuration;
    start.position = state.at;
    const std::string database =
        std::string(kDirectory) + "/" + storage::DataDir::FirstDatabaseName();
    QUORATE_RETURN_IF_ERROR(state_files_.CreateDirectory(database));
    QUORATE_RETURN_IF_ERROR(SaveState(state_files_, database, state, 1));
  }
  return storage::Log::Create(files_, path, {env_.plan.segment_bytes, random_.Next()}, start);
}

void Node::RefuseToStart(const char* invariant, const storage::Error& error) {
  const bool damage = error.code == storage::ErrorCode::kCorrupt ||
                      error.code == storage::ErrorCode::kMismatch ||
                      error.code == storage::ErrorCode::kNotFound;
  const bool quarantined = rotten_ && damage;
  // The node may have crashed after it marked its directory as removed and before it reported that.
  removed_ = damage && (leaves_ || env_.invariants.roll().committed().IsRetired(uuid_));
  // The node may detect a full disk without attempting a write.
  const bool full = error.code == storage::ErrorCode::kNoSpace &&
                    *disk_.FreeBytes(kDirectory) < env_.plan.segment_bytes;
  if (!quarantined && !removed_ && !full && !DiskFailed() && !DiskRefused())
    Violate(invariant, "node " + std::to_string(id_) + ": " + error.message);
  Note(quarantined ? "quarantined" : "does not start", error.message);
  quarantined_ = quarantined;
  EndProcess();
  disk_.KillProcess(env_.events.now());
  env_.on_ended(id_);
}

// Corruption in the last batch cannot be distinguished from a torn write. A node whose disk was
// corrupted and that lacks only that batch is excluded from the run.
bool Node::TailRotted(const storage::LogRecovery& recovery) const {
  const DurableRecord& record = env_.invariants.record(id_);
  return rotten_ && record.Contradiction(recovery) && record.LacksLastSyncOnly(recovery);
}

storage::Result<std::unique_ptr<storage::StateMachine>> Node::OpenState(
    const std::string& directory) {
  if (*files_.Exists(kDamageMark)) database_damaged_ = true;
  const auto on_apply = [this](const AppliedEntry& step) {
    const raft::Entry& entry = step.entry;
    const ModelState& state = step.state;
    env_.trace.Event(env_.events.now(), id_, "apply", {entry.index, entry.term, state.hash},
                     [&entry] {
                       return std::to_string(entry.index) + " term " + std::to_string(entry.term) +
                              " " + raft::ToString(entry.kind);
                     });
    if (wiped()) return;
    env_.invariants.OnApply(env_.events.now(), id_, entry, state.hash);
    env_.on_applied(step);
  };
  auto opened =
      ModelStateMachine::Open({disk_, state_files_, [this] { return env_.events.now(); },
                               [this](const std::string& point) { Pass(point); }, on_apply,
                               [this] { return random_.Chance(env_.plan.torn_snapshots); },
                               env_.plan.world_control == WorldControl::kTornSnapshot},
                              directory);
  if (!opened) return storage::Forward(opened);
  env_.invariants.OnOpenState(id_, (*opened)->applied(), (*opened)->hash());
  return std::move(*opened);
}

void Node::Boot() {
  directory_ = OpenDirectory();
  if (directory_ == nullptr) return;
  const storage::LogOptions options{env_.plan.segment_bytes, random_.Next()};
  auto recovered = storage::RecoverNode(
      files_, *directory_, options, [this](const std::string& path) { return OpenState(path); });
  // A crash tears or loses unsynced data. Recovery must not mistake that for corruption.
  if (!recovered) return RefuseToStart("a-crash-is-not-corruption", recovered.error());
  if (recovered->damaged && !rotten_) {
    Violate("a-crash-is-not-corruption",
            "node " + std::to_string(id_) + " takes its database for damaged");
  }
  if (TailRotted(recovered->log.recovery)) {
    return RefuseToStart("", {storage::ErrorCode::kCorrupt, "the last batch has rotted away"});
  }
  auto evidence = server::RecoverRollbackState(files_, *directory_, random_.Next());
  if (!evidence) return RefuseToStart("a-crash-is-not-corruption", evidence.error());
  evidence_ = std::move(*evidence);
  auto found = std::make_shared<storage::RecoveredNode>(std::move(*recovered));
  env_.events.At(disk_.End(), [this, life = life_, found] {
    if (life == life_ && !dying_) FinishBoot(std::move(*found));
  });
}

void Node::FinishBoot(storage::RecoveredNode recovered) {
  bootstrapped_ = true;
  uuid_ = directory_->identity().uuid;
  const std::uint64_t boot_id = evidence_.boot_history.boot_ids.back();
  const storage::LogRecovery& recovery = recovered.log.recovery;
  env_.invariants.OnStart({.self = {id_, uuid_, boot_id},
                           .applied = recovered.state->applied(),
                           .damaged = std::exchange(database_damaged_, false)},
                          recovery);
  env_.audit.OnStart(id_);
  Note("up", "term " + std::to_string(recovery.hard_state.term) + " log " +
                 std::to_string(recovery.contents.start.index + 1) + " to " +
                 std::to_string(recovery.contents.last) + " applied " +
                 std::to_string(recovered.state->applied().index) + " cut " +
                 std::to_string(recovery.cut_bytes) + (recovery.clean_shutdown ? " clean" : "") +
                 (recovered.finished_install ? ", finished an install" : ""));
  recovered.log.log =
      std::make_unique<TrackedLog>(std::move(recovered.log.log), id_, disk_, env_.invariants,
                                   [this] { return replica_->state().flushed().index; });
  server::ReplicaOptions options = env_.plan.replica;
  options.raft = env_.plan.raft;
  options.raft.feature_hold = feature_version_;
  options.raft.min_feature_version = std::min(feature_version_, raft::kMinFeatureVersion);
  options.snapshots.leave_free_bytes = env_.plan.segment_bytes;
  replica_ = std::make_unique<server::Replica>(
      options, raft::Self{id_, uuid_, boot_id},
      server::ReplicaStorage{files_,
                             *directory_,
                             std::move(recovered.log),
                             std::move(recovered.state),
                             [this](const std::string& path) { return OpenState(path); },
                             {.cluster_id = 0,
                              .first_index = [first = env_.invariants.history() *
                                                      raft::kHistoryIndexes] { return first; }},
                             recovered.state_lost},
      static_cast<server::Host&>(*this), random_.Next());
  replica_->Observe({{}, {}, [this](server::ReplicaObserver::News, const std::string& text) {
                       Note("news", text);
                     }});
  state_ = State::kUp;
  PumpSoon();
  ScheduleFlush(env_.events.now());
}

}  // namespace quorate::sim
