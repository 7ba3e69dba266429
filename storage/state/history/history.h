// The history of the keys under one prefix: each write there keeps the record that it replaces.
// Reading order of this folder:
//
//   history.h        this file: records changes, executes the history commands, removes old changes
//   history_rows.h   the rows in which all of that is stored
//   read_history.h   reads as of an index, a key's versions, and the changes after an index
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/state/history/history_rows.h"
#include "storage/state/key_space.h"

namespace quorate::wire {
class ChangeHistory;
class CompactHistory;
}  // namespace quorate::wire

namespace quorate::storage {

// By one command. This decides what commands do, so it can never change.
inline constexpr std::size_t kMaxRemovedMarks = 1'000;

// The caller checks permissions and the feature version. Applier thread only.
class History {
 public:
  // The state of a new database. Load() replaces it.
  History() = default;
  // Reads the state of a database whose last applied entry is `applied`.
  Status Load(const ReadableState& state, raft::Index applied);

  const HistoryStatus& status() const { return state_.status; }
  bool Covers(std::string_view key) const { return state_.status.Covers(key); }
  // As in StateMachine. It is not stored, so no command may depend on it.
  raft::Index requested_floor() const { return requested_floor_; }

  // These two set the outcome, `have` and the result in `applied`, whose index must be set.
  // Change() may answer kRejected or kOtherPrefix. Compact() may answer kNoHistory, kCompacted or
  // kFutureIndex.
  void Change(const wire::ChangeHistory& command, KeySpace& rows, Applied& applied);
  void Compact(const wire::CompactHistory& command, KeySpace& rows, Applied& applied);
  // Executes MaintainHistory: raises the floor as the retention requires at `clock_us`, and removes
  // at most wire::kMaxTrimmedChanges changes. It does nothing if history was never on.
  Status Maintain(std::uint64_t clock_us, KeySpace& rows);

  // ChangeRecorder calls this before each entry. Indexes jump only where a restore or a forced
  // recovery starts a new incarnation. The floor then rises to `index`, unless the history was
  // just converted from etcd.
  void BeginEntry(raft::Index index, KeySpace& rows) {
    if (index > index_ + 1) OnNewIncarnation(index, rows);
    index_ = index;
    entry_changes_ = 0;
    entry_bytes_ = 0;
  }
  // ChangeRecorder calls this when the current entry changes a covered key. `previous` is null if
  // the key was absent. `share` is as in KeySpace::PutPastRow().
  void AddChange(std::string_view key, const SharedRecord* previous, bool share, KeySpace& rows);
  // A cluster is new from its first entry until a key changes, history is switched on, or it is
  // restored. All its states are empty, so a history that is switched on then has the floor 1.
  void set_new_cluster(bool is_new) { new_cluster_ = is_new; }
  // The size of the rows that the current entry has added.
  std::uint64_t entry_bytes() const { return entry_bytes_; }

  // Stores the counters if they have changed. Call it wherever Sessions::WriteRows() is called.
  void WriteRows(KeySpace& rows);
  // Makes every state up to the last applied entry unreadable, for a restore that changes keys
  // outside of the log. The restore of a converted backup changes none.
  void Invalidate(KeySpace& rows) {
    if (!state_.status.awaits_first_entry()) OnNewIncarnation(index_ + 1, rows);
  }

  // True if Maintain() has work to do now, or will have when the cluster clock advances.
  bool pending() const;
  // True if the last Maintain() reached its limit, so that the next one should follow at once.
  bool backlog() const { return backlog_; }
  // The number of MaintainHistory commands that the leader should propose at `clock_us`.
  std::size_t DueSteps(std::uint64_t clock_us);

 private:
  void AddChangeRow(std::string_view key, std::uint64_t bytes, KeySpace& rows);
  void OnNewIncarnation(raft::Index index, KeySpace& rows);
  void RaiseFloor(raft::Index floor);
  void WriteState(KeySpace& rows);
  void WriteNewClusterRow(KeySpace& rows);
  bool HasUnmarkedChanges() const;
  bool NeedsMark(std::uint64_t clock_us) const;
  bool IsObsolete(const HistoryMark& mark, std::uint64_t clock_us) const;
  bool IsOverSizeLimit() const;
  bool NeedsTrimming() const;
  void AddMark(std::uint64_t clock_us, KeySpace& rows);
  Status RemoveMarks(std::uint64_t clock_us, KeySpace& rows);
  Status RemoveChanges(KeySpace& rows);

  HistoryState state_;
  bool dirty_ = false;  // state_ differs from its row
  bool new_cluster_ = false;
  bool has_new_cluster_row_ = false;
  raft::Index requested_floor_ = 0;
  raft::Index index_ = 0;
  std::uint32_t entry_changes_ = 0;
  std::uint64_t entry_bytes_ = 0;
  std::string name_;  // these two buffers are reused for each change
  std::string value_;
  // These only pace the leader's proposals, and do not affect what a command does.
  bool backlog_ = false;
  std::uint64_t added_since_due_ = 0;
};

}  // namespace quorate::storage
