// Reads of the past, for commands, views and the simulator alike. They may wait for the disk.
//
// The caller first checks, with the status of the same `state`, that it covers the keys and that
// the index is at or above the floor. Otherwise the results are meaningless.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "storage/state/history_status.h"
#include "storage/state/readable_state.h"

namespace quorate::storage {

// In a view, `changes` and `bytes` may lag by one batch of entries. Commands use History::status().
Result<HistoryStatus> ReadHistoryStatus(const ReadableState& state);

struct PastRecord {
  std::optional<Record> record;  // nullopt if the key was absent at the index
  bool changed = false;          // the key was put or deleted after the index
};
// The cost does not depend on the number of versions. It is lower than that of ForEachAsOf().
Result<PastRecord> GetAsOf(const ReadableState& state, std::string_view key, raft::Index index);
// Has the same result. It is faster if the key has changed after `index`, because it then does not
// read the current record, and slower otherwise.
Result<PastRecord> GetChangedAsOf(const ReadableState& state, std::string_view key,
                                  raft::Index index);

// Valid only during the visitor's call.
struct PastKey {
  std::string_view key;
  std::optional<RecordHead> head;  // nullopt if the key was absent at the index
  std::string_view value;
  bool changed = false;           // the key was put or deleted after the index
  std::size_t skipped_bytes = 0;  // of the current value, if it is newer than the index
  std::size_t value_bytes = 0;    // also if `value` was not read
};
// Visits `key` as of `index`, if its current record is absent or newer than that.
Status VisitReplaced(const ReadableState& state, std::string_view key, raft::Index index,
                     bool with_value, const std::function<void(const PastKey&)>& visit);
// Returns the first key after a bound (key_order.h) that existed at the index of a scan, and has no
// record now. It may also return other keys of the range. The result stays valid until the next
// call.
using NextDeletedKey = std::function<std::optional<std::string_view>(std::string_view start)>;
// Visits the keys of [first, last) in `order`, until `visit` returns false. An empty `last`
// means no upper bound. Keys that were absent at `index` are visited too if they exist now or have
// stored changes, so that the caller can bound its work by counting calls. Without `with_values`,
// values may be passed as empty, as in ReadableState::ForEachHead().
//
// With `next_deleted`, it visits only those keys and the current ones, and reads only the past rows
// that they need. Commands must not pass it, because their visits and reads decide what they do.
Status ForEachAsOf(const ReadableState& state, std::string_view first, std::string_view last,
                   raft::Index index, const std::function<bool(const PastKey&)>& visit,
                   bool with_values = true, const NextDeletedKey& next_deleted = nullptr,
                   KeyOrder order = kAscending);

// Valid only during the visitor's call.
struct KeyVersion {
  raft::Index index = 0;           // of the put or the deletion
  std::optional<RecordHead> head;  // nullopt for a deletion
  std::string_view value;
};
// Visits the versions of `key` whose index is above `after`, oldest first, until `visit` returns
// false. The first one is below `floor` if it was still current there.
Status ForEachVersion(const ReadableState& state, std::string_view key, raft::Index floor,
                      raft::Index after, const std::function<bool(const KeyVersion&)>& visit);

// Identifies a change. The changes of one entry are numbered from 0, in the ChangeLog's order.
struct ChangePosition {
  raft::Index index = 0;
  std::uint32_t number = 0;
};
// Visits the changes at and after `from`, until `visit` returns false. It reads no records, so
// skipping a change is cheap.
Status ForEachChange(const ReadableState& state, ChangePosition from,
                     const std::function<bool(ChangePosition at, std::string_view key)>& visit);

// The entries that changed a key range.
struct ChangedEntries {
  struct Entry {
    std::string key;          // the lowest key of the range that it changed
    std::uint32_t count = 0;  // of such keys
  };
  std::map<raft::Index, Entry> entries;
  raft::Index through = 0;  // later entries are left out
};
// Finds the first 512 entries in (after, through] that changed a key of [first, last). The cost
// depends on the keys of the range, and not on the changes of other keys. Returns nullopt if it
// exceeds that of about `max_steps` small rows.
Result<std::optional<ChangedEntries>> FindChangedEntries(const ReadableState& state,
                                                         std::string_view first,
                                                         std::string_view last, raft::Index after,
                                                         raft::Index through,
                                                         std::size_t max_steps);
// Returns a number that follows none of the `count` changes which the entry at `index` made in
// [first, last). In a large entry with sorted keys, such as a range delete, it is near the first.
Result<std::uint32_t> FindStartInEntry(const ReadableState& state, raft::Index index,
                                       std::string_view first, std::string_view last,
                                       std::uint32_t count);

struct ChangedRecords {
  std::optional<Record> previous;  // nullopt if the key was absent
  std::optional<Record> current;   // nullopt if the entry deleted the key
};
// Reads the records of a change that ForEachChange() visits. The visitor may call it. Without
// `with_previous`, the previous value may be empty.
Result<ChangedRecords> ReadChange(const ReadableState& state, raft::Index index,
                                  std::string_view key, bool with_previous = true);

}  // namespace quorate::storage
