#include "storage/state/history/history.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/situation.h"
#include "base/varint.h"
#include "client/proto/limits.h"
#include "client/proto/wire.pb.h"
#include "raft/injected_bugs.h"
#include "storage/state/stored_record.h"

namespace quorate::storage {
namespace {

// This decides what commands do, so it can never change.
constexpr std::uint64_t kMarkIntervalUs = 1'000'000;

// During a backlog, each round of steps removes what was written since the last round, and this
// many steps more. Writes wait behind a round, so it is kept short.
constexpr std::uint64_t kCatchUpSteps = 4;
constexpr std::uint64_t kMaxStepsPerRound = 256;

bool IsWellFormed(const wire::ChangeHistory& command) {
  if (!command.has_enable()) return command.disable();
  const std::uint64_t retention_us = command.retention_us();
  const bool retention_fits = retention_us == 0 || (retention_us >= wire::kMinHistoryRetentionUs &&
                                                    retention_us <= wire::kMaxHistoryRetentionUs);
  const bool size_fits = command.max_bytes() == 0 || command.max_bytes() >= wire::kMinHistoryBytes;
  return retention_fits && size_fits && command.enable().size() <= wire::kMaxKeyBytes;
}

std::string EncodeFloor(raft::Index floor) {
  wire::WriteResult result;
  result.set_floor(floor);
  return result.SerializeAsString();
}

}  // namespace

Status History::Load(const ReadableState& state, raft::Index applied) {
  Result<HistoryState> stored = ReadHistoryState(state);
  if (!stored) return Forward(stored);
  const Result<std::optional<std::string>> new_cluster = state.GetRow(kNewClusterRow);
  if (!new_cluster) return Forward(new_cluster);
  *this = History();
  new_cluster_ = has_new_cluster_row_ = new_cluster->has_value();
  state_ = std::move(*stored);
  index_ = applied;
  return {};
}

void History::Change(const wire::ChangeHistory& command, KeySpace& rows, Applied& applied) {
  HistoryStatus& status = state_.status;
  if (!IsWellFormed(command)) {
    applied.outcome = Outcome::kRejected;
    return;
  }
  const bool enable = command.has_enable();
  if (enable && status.enabled && status.prefix != command.enable()) {
    applied.outcome = Outcome::kOtherPrefix;
    return;
  }
  if (enable != status.enabled) {
    status.enabled = enable;
    status.prefix = command.enable();
    status.retention_us = enable ? wire::kDefaultHistoryRetentionUs : 0;
    status.max_bytes = enable ? wire::kDefaultHistoryBytes : 0;
    QUORATE_INJECTED_BUG(kHistoryHidesEarlyWrites) new_cluster_ = status.floor == 0;
    RaiseFloor(std::exchange(new_cluster_, false) ? 1 : applied.index);
    requested_floor_ = status.floor;
  }
  if (enable && command.has_retention_us()) status.retention_us = command.retention_us();
  if (enable && command.has_max_bytes()) status.max_bytes = command.max_bytes();
  if (status.floor != 0) WriteState(rows);
  applied.result = EncodeFloor(status.floor);
}

void History::Compact(const wire::CompactHistory& command, KeySpace& rows, Applied& applied) {
  const raft::Index floor = command.index() != 0 ? command.index() : applied.index - 1;
  if (!state_.status.enabled) {
    applied.outcome = Outcome::kNoHistory;
  } else if (floor >= applied.index) {
    applied.outcome = Outcome::kFutureIndex;
    applied.have = applied.index - 1;
  } else if (floor < state_.status.floor) {
    applied.outcome = Outcome::kCompacted;
    applied.have = state_.status.floor;
  } else {
    RaiseFloor(floor);
    requested_floor_ = floor;
    // Entry 1 changes no key. Passing it records the compaction, which etcd accepts only once.
    if (floor == 1) state_.status.removed_below = 2;
    WriteState(rows);
    applied.result = EncodeFloor(floor);
  }
}

void History::OnNewIncarnation(raft::Index index, KeySpace& rows) {
  new_cluster_ = false;
  WriteNewClusterRow(rows);
  if (state_.status.floor == 0) return;
  QUORATE_INJECTED_BUG(kNoFloorAfterRestore) return;
  if (state_.status.awaits_first_entry()) {
    state_.status.resumed_at = index;
  } else {
    RaiseFloor(index);
    requested_floor_ = index;  // Like a compaction, a restore also ends quiet watches.
  }
  WriteState(rows);
}

void History::RaiseFloor(raft::Index floor) {
  HistoryStatus& status = state_.status;
  status.floor = std::max(status.floor, floor);
  if (status.floor >= status.resumed_at) status.imported_through = status.resumed_at = 0;
  if (status.changes > 0) return;
  status.removed_below = status.floor;
  state_.removed_in_entry = 0;
}

void History::AddChange(std::string_view key, const SharedRecord* previous, bool share,
                        KeySpace& rows) {
  name_.clear();
  AppendPastRow(name_, key, index_);
  previous != nullptr ? rows.PutPastRow(name_, *previous, share) : rows.PutRow(name_, "");
  AddChangeRow(key, ChangeBytes(key, name_, previous != nullptr ? previous->whole_bytes() : 0),
               rows);
}

void History::AddChangeRow(std::string_view key, std::uint64_t bytes, KeySpace& rows) {
  name_.clear();
  AppendChangeRow(name_, index_, entry_changes_++);
  value_.clear();
  AppendVarint(value_, bytes);
  rows.PutRow(name_, value_.append(key));

  entry_bytes_ += bytes;
  state_.status.bytes += bytes;
  ++state_.status.changes;
  state_.last_change = index_;
  ++added_since_due_;
  dirty_ = true;
}

void History::WriteRows(KeySpace& rows) {
  if (dirty_) WriteState(rows);
  WriteNewClusterRow(rows);
}

void History::WriteNewClusterRow(KeySpace& rows) {
  if (std::exchange(has_new_cluster_row_, new_cluster_) == new_cluster_) return;
  new_cluster_ ? rows.PutRow(kNewClusterRow, "") : rows.DeleteRow(kNewClusterRow);
}

// The floor and the settings are written at once, because a view may be taken after any entry.
void History::WriteState(KeySpace& rows) {
  rows.PutRow(kHistoryStateRow, EncodeHistoryState(state_));
  dirty_ = false;
}

bool History::HasUnmarkedChanges() const {
  return state_.last_change != 0 &&
         state_.last_change >= std::max(state_.status.floor, state_.newest_mark.index);
}

bool History::NeedsMark(std::uint64_t clock_us) const {
  const HistoryMark& newest = state_.newest_mark;
  return HasUnmarkedChanges() &&
         (newest.index == 0 || clock_us >= newest.clock_us + kMarkIntervalUs);
}

bool History::IsObsolete(const HistoryMark& mark, std::uint64_t clock_us) const {
  if (mark.index == 0) return false;
  std::uint64_t retention_us = state_.status.retention_us;
  QUORATE_INJECTED_BUG(kFloorRisesEarly) retention_us /= 2;
  return mark.index <= state_.status.floor ||
         (retention_us != 0 && clock_us >= mark.clock_us + retention_us);
}

bool History::IsOverSizeLimit() const {
  return state_.status.max_bytes != 0 && state_.status.bytes > state_.status.max_bytes;
}

bool History::NeedsTrimming() const {
  return state_.status.removed_below < state_.status.floor || IsOverSizeLimit();
}

bool History::pending() const {
  return HasUnmarkedChanges() || NeedsTrimming() ||
         IsObsolete(state_.oldest_mark, ~std::uint64_t{0});
}

std::size_t History::DueSteps(std::uint64_t clock_us) {
  const std::uint64_t added = std::exchange(added_since_due_, 0);
  if (backlog_) {
    const std::uint64_t steps = std::min(kCatchUpSteps + added / wire::kMaxTrimmedChanges,
                                         1 + state_.status.changes / wire::kMaxTrimmedChanges);
    return std::min(steps, kMaxStepsPerRound);
  }
  // An idle store removes its marks in batches, because each command raises etcd's revision.
  constexpr std::uint64_t kMaxDelayUs = 60'000'000;
  const std::uint64_t delay_us = std::min(
      {state_.status.retention_us / 60 / kMarkIntervalUs * kMarkIntervalUs, kMaxDelayUs, clock_us});
  const bool due =
      NeedsTrimming() || IsObsolete(state_.oldest_mark, clock_us - delay_us) || NeedsMark(clock_us);
  return due ? 1 : 0;
}

Status History::Maintain(std::uint64_t clock_us, KeySpace& rows) {
  if (state_.status.floor == 0) return {};
  if (IsObsolete(state_.oldest_mark, clock_us)) {
    QUORATE_RETURN_IF_ERROR(RemoveMarks(clock_us, rows));
  }
  if (NeedsTrimming()) QUORATE_RETURN_IF_ERROR(RemoveChanges(rows));
  if (NeedsMark(clock_us)) AddMark(clock_us, rows);
  backlog_ = NeedsTrimming() || IsObsolete(state_.oldest_mark, clock_us);
  if (!backlog_) added_since_due_ = 0;
  WriteState(rows);
  return {};
}

// The mark follows the last change directly, so that a watcher that has seen this change can resume
// after any time.
void History::AddMark(std::uint64_t clock_us, KeySpace& rows) {
  state_.newest_mark = {state_.last_change + 1, clock_us};
  if (state_.oldest_mark.index == 0) state_.oldest_mark = state_.newest_mark;
  std::string value;
  AppendVarint(value, clock_us);
  rows.PutRow(MarkRow(state_.newest_mark.index), value);
}

// Both removals start at a stored position, so that they never walk over their own tombstones.
Status History::RemoveMarks(std::uint64_t clock_us, KeySpace& rows) {
  Result<std::unique_ptr<Cursor>> opened =
      rows.NewCursor(Family::kRows, MarkRow(state_.oldest_mark.index), kMarkRowsEnd);
  if (!opened) return Forward(opened);
  std::vector<std::string> removed;
  state_.oldest_mark = {};
  for (Cursor& cursor = **opened; cursor.Valid(); cursor.Next()) {
    const std::optional<HistoryMark> mark = ParseMarkRow(cursor.key(), cursor.stored());
    if (!mark) return FailForm();
    if (removed.size() == kMaxRemovedMarks || !IsObsolete(*mark, clock_us)) {
      state_.oldest_mark = *mark;
      break;
    }
    RaiseFloor(mark->index);
    removed.emplace_back(cursor.key());
  }
  QUORATE_RETURN_IF_ERROR((*opened)->status());
  opened->reset();
  for (const std::string& name : removed) rows.DeleteRow(name);
  return {};
}

Status History::RemoveChanges(KeySpace& rows) {
  HistoryStatus& status = state_.status;
  const auto first_number = static_cast<std::uint32_t>(state_.removed_in_entry);
  Result<std::unique_ptr<Cursor>> opened =
      rows.NewCursor(Family::kRows, ChangeRow(status.removed_below, first_number), kChangeRowsEnd);
  if (!opened) return Forward(opened);
  std::vector<std::string> removed;  // two rows for each change
  std::optional<StoredChangeRow> left;
  for (Cursor& cursor = **opened; cursor.Valid(); cursor.Next()) {
    const std::optional<StoredChangeRow> change = ParseChangeRow(cursor.key(), cursor.stored());
    if (!change) return FailForm();
    if (IsOverSizeLimit()) status.floor = std::max(status.floor, change->index + 1);
    bool kept = change->index >= status.floor;
    QUORATE_INJECTED_BUG(kFloorRowsRemoved) kept = change->index > status.floor;
    if (kept) break;
    if (removed.size() == 2 * wire::kMaxTrimmedChanges) {
      left = change;
      break;
    }
    removed.emplace_back(cursor.key());
    removed.push_back(PastRow(change->key, change->index));
    QUORATE_SITUATION("history-trimmed");
    --status.changes;
    status.bytes -= change->bytes;
  }
  QUORATE_RETURN_IF_ERROR((*opened)->status());
  opened->reset();
  status.removed_below = left ? left->index : status.floor;
  state_.removed_in_entry = left ? left->number : 0;
  for (const std::string& name : removed) rows.DeleteRow(name);
  return {};
}

}  // namespace quorate::storage
