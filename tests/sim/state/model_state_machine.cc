#include "tests/sim/state/model_state_machine.h"

#include <optional>
#include <utility>

#include "base/assert.h"
#include "storage/state/commands/execute.h"
#include "tests/sim/state/model_keys.h"

namespace quorate::sim {
namespace {

// So little that watchers who stay away for a while meet its end.
constexpr std::size_t kWatchBytes = 128 << 10;

using storage::Applied;

// Holds a copy of the state, as a snapshot of RocksDB does.
class CopiedView final : private ModelState, public ModelView {
 public:
  explicit CopiedView(const ModelState& state)
      : ModelState(state), ModelView(static_cast<const ModelState&>(*this)) {}
};

}  // namespace

ModelStateMachine::ModelStateMachine(Surroundings surroundings, std::string directory,
                                     StoredState stored)
    : world_(std::move(surroundings)),
      directory_(std::move(directory)),
      state_(std::move(stored.state)),
      changes_(state_.at.index, kWatchBytes),
      features_(state_.configuration),
      generation_(stored.generation),
      flushed_(std::make_shared<const ModelState>(state_)) {
  for (auto row = state_.rows.lower_bound(storage::Sessions::RowsBegin()); row != state_.rows.end();
       ++row) {
    const bool known = sessions_.LoadRow(row->first, row->second);
    QUORATE_ASSERT(known, "the rows of sessions are read as they were written");
  }
  for (auto row = state_.rows.lower_bound(storage::AccessStore::kRowPrefix);
       row != state_.rows.end() && row->first < storage::AccessStore::kRowsEnd; ++row) {
    const bool known = access_.LoadRow(row->first, row->second);
    QUORATE_ASSERT(known, "the rows of users are read as they were written");
  }
  ModelKeys keys(state_);
  static_cast<void>(deadlines_.HasDueKeys(0, keys));
  const bool loaded = history_.Load(keys, state_.at.index) && leases_.Load(keys) && global_.Load(keys);
  QUORATE_ASSERT(loaded, "the rows of the history and of leases are read as they were written");
}

storage::Result<std::unique_ptr<ModelStateMachine>> ModelStateMachine::Open(
    const Surroundings& surroundings, const std::string& directory) {
  storage::FileSystem& files = surroundings.files;
  QUORATE_RETURN_IF_ERROR(files.CreateDirectory(directory));
  auto stored = LoadState(files, directory);
  if (!stored) return storage::Forward(stored);
  if (!*stored) {
    *stored = StoredState{{}, 1};
    QUORATE_RETURN_IF_ERROR(SaveState(files, directory, (*stored)->state, 1));
  }
  // An earlier process may have been killed before it synced the name of the present state.
  QUORATE_RETURN_IF_ERROR(files.SyncDirectory(directory));
  // Without its own name the directory would be lost with all that is flushed into it.
  QUORATE_RETURN_IF_ERROR(files.SyncDirectory(directory.substr(0, directory.rfind('/'))));
  return std::unique_ptr<ModelStateMachine>(
      new ModelStateMachine(surroundings, directory, std::move(**stored)));
}

Applied ModelStateMachine::ApplyOne(const raft::Entry& entry, storage::ChangeRecorder& keys) {
  QUORATE_ASSERT(entry.index > state_.at.index, "entries are applied in order, each once");
  keys.BeginEntry(entry.index);
  auto executed = storage::Execute(entry, storage::ParseEntry(entry, command_), keys,
                                   {sessions_, deadlines_, access_, history_, leases_, global_, features_});
  QUORATE_ASSERT(executed && keys.status(), "a map never fails to answer");
  Applied applied = std::move(*executed);
  if (entry.kind == raft::EntryKind::kConfiguration) {
    state_.configuration = raft::Configuration::Decode(entry.data.view());
  }
  const auto hash_of = std::hash<std::string_view>();
  std::uint64_t hash = Mix(state_.hash + entry.index);
  hash = Mix(hash ^ entry.term);
  hash = Mix(hash ^ hash_of(entry.data.view()));
  hash = Mix(hash ^ (static_cast<std::uint64_t>(applied.outcome) + (applied.have << 8)));
  hash = Mix(hash ^ hash_of(applied.result) ^ (applied.executed.index << 2) ^
             (applied.found ? 2U : 0U) ^ (applied.repeated ? 1U : 0U));
  const storage::SessionStats sessions = sessions_.stats();
  hash = Mix(hash ^ sessions.clock_us ^ (sessions.open << 40) ^ (sessions.ending << 52));
  state_.hash = hash;
  state_.at = state_.data_at = {entry.index, entry.term};
  world_.observer({entry, applied, state_, history_.status()});
  return applied;
}

storage::Result<std::vector<Applied>> ModelStateMachine::Apply(
    std::span<const raft::Entry> entries) {
  if (failed_) return storage::Fail(storage::ErrorCode::kIo, "the database failed before");
  std::vector<Applied> results;
  results.reserve(entries.size());
  world_.pass("before apply");
  ModelKeys keys(state_);
  storage::ChangeRecorder recorder(keys, changes_, history_);
  for (const raft::Entry& entry : entries) results.push_back(ApplyOne(entry, recorder));
  sessions_.WriteRows(keys);
  history_.WriteRows(keys);
  world_.pass("after apply");
  return results;
}

// None of them, some or all, whatever they are: the replica must get on with each of that.
std::vector<Applied> ModelStateMachine::ApplyAtOnce(std::span<const raft::Entry> entries) {
  const std::size_t most = failed_ || state_.hash % 2 == 0 ? 0 : state_.hash / 2 % 16;
  std::vector<Applied> results;
  ModelKeys keys(state_);
  storage::ChangeRecorder recorder(keys, changes_, history_);
  for (const raft::Entry& entry : entries.first(std::min(most, entries.size()))) {
    if (entry.kind != raft::EntryKind::kCommand) break;
    results.push_back(ApplyOne(entry, recorder));
  }
  sessions_.WriteRows(keys);
  history_.WriteRows(keys);
  return results;
}

storage::Result<std::optional<storage::ReadOutcome>> ModelStateMachine::Get(std::string_view key,
                                                                            Cost) const {
  storage::ReadOutcome outcome;
  outcome.at = state_.at;
  const auto it = state_.data.find(key);
  if (it != state_.data.end()) outcome.record = it->second;
  return outcome;
}

storage::SessionStats ModelStateMachine::sessions() const {
  storage::SessionStats stats = sessions_.stats();
  stats.deadlines = deadlines_.next_deadline_us() != storage::TtlExpiry::kNoDeadline;
  stats.expired_keys = deadlines_.expired_keys();
  stats.leases = leases_.live();
  stats.ending_leases = leases_.ending();
  stats.history_pending = history_.pending();
  stats.history_backlog = history_.backlog();
  return stats;
}

storage::Due ModelStateMachine::DueAt(std::uint64_t clock_us, std::size_t max_sessions) {
  ModelKeys keys(state_);
  return {.sessions = sessions_.Due(clock_us, max_sessions),
          .keys = deadlines_.HasDueKeys(clock_us, keys).value(),
          .leases = leases_.HasDue(clock_us, keys).value(),
          .history_steps = history_.DueSteps(clock_us),
          .keys_from_us = deadlines_.next_deadline_us(),
          .leases_from_us = leases_.next_deadline_us()};
}

std::unique_ptr<storage::StateView> ModelStateMachine::View() const {
  return std::make_unique<CopiedView>(state_);
}

storage::Status ModelStateMachine::Flush() {
  if (failed_) return storage::Fail(storage::ErrorCode::kIo, "the database failed before");
  storage::Status status = SaveState(world_.files, directory_, state_, ++generation_);
  failed_ = !status && status.error().code != storage::ErrorCode::kNoSpace;
  if (status) pending_.push_back({world_.disk.End(), std::make_shared<const ModelState>(state_)});
  return status;
}

const ModelState& ModelStateMachine::flushed_state() const {
  for (; !pending_.empty() && pending_.front().end <= world_.now(); pending_.pop_front()) {
    flushed_ = pending_.front().state;
  }
  return *flushed_;
}

std::uint64_t ModelStateMachine::disk_bytes() const {
  std::uint64_t bytes = 0;
  for (const auto& [key, record] : state_.data) bytes += key.size() + record.value.size();
  return bytes;
}

ModelState ModelStateMachine::Copy() const {
  ModelState copy = state_;
  if (!world_.tears()) return copy;
  copy.data = flushed_state().data;
  copy.data_at = flushed_state().at;
  return copy;
}

// A copy must prove that it holds what its position says: else another is made.
storage::Result<raft::SnapshotMark> ModelStateMachine::Checkpoint(const std::string& directory) {
  ModelState copy = Copy();
  while (copy.data_at != copy.at && !world_.hands_out_torn) copy = Copy();
  QUORATE_RETURN_IF_ERROR(world_.files.CreateDirectory(directory));
  QUORATE_RETURN_IF_ERROR(SaveState(world_.files, directory, copy, 1));
  return raft::SnapshotMark{state_.at, state_.configuration.value_or(raft::Configuration())};
}

}  // namespace quorate::sim
