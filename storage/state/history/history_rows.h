// The rows that store the history.
//
//   row              value
//   h/s              HistoryState
//   h/new            empty; exists while the cluster is new (History::set_new_cluster())
//   h/p KEY INDEX    the record that entry INDEX replaced; empty if the key was absent
//   h/c INDEX N      the size of both rows as a varint, and the Nth key that the entry changed
//   h/m INDEX        a HistoryMark's clock as a varint
//
// The names are short because the memtable sorts by their first 16 bytes. Numbers in names are
// big-endian. So that rows sort by key first, KEY is stored in zero-padded groups of eight bytes.
// Each is followed by a byte with its length, or with 9 if another group follows.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/state/history_status.h"
#include "storage/state/readable_state.h"

namespace quorate::storage {

inline constexpr std::string_view kHistoryStateRow = "h/s";
inline constexpr std::string_view kNewClusterRow = "h/new";
inline constexpr std::string_view kPastRows = "h/p";
inline constexpr std::string_view kPastRowsEnd = "h/q";
inline constexpr std::string_view kChangeRows = "h/c";
inline constexpr std::string_view kChangeRowsEnd = "h/d";
inline constexpr std::string_view kMarkRowsEnd = "h/n";

// Records that all changes below `index` were made by `clock_us` on the cluster clock.
struct HistoryMark {
  raft::Index index = 0;
  std::uint64_t clock_us = 0;
};

struct HistoryState {
  HistoryStatus status;
  // The number of changes at status.removed_below that have been removed too.
  std::uint64_t removed_in_entry = 0;
  raft::Index last_change = 0;
  HistoryMark oldest_mark;  // its index is 0 if no mark is stored
  HistoryMark newest_mark;  // it may have been removed
};

std::string EncodeHistoryState(const HistoryState& state);
// Both return the default state if history was never on.
Result<HistoryState> DecodeHistoryState(const std::optional<std::string>& row);
Result<HistoryState> ReadHistoryState(const ReadableState& state);

void AppendPastRow(std::string& out, std::string_view key, raft::Index index);
std::string PastRow(std::string_view key, raft::Index index);
// Sets `key` and returns the index, or nullopt if the name is malformed.
std::optional<raft::Index> ParsePastRow(std::string_view name, std::string& key);

struct StoredChangeRow {
  raft::Index index = 0;
  std::uint32_t number = 0;  // within the entry, from 0
  std::uint64_t bytes = 0;
  std::string_view key;
};
// The size that both rows of a change count for. It decides what commands do, so it can never
// change.
inline std::uint64_t ChangeBytes(std::string_view key, std::string_view past_row,
                                 std::size_t replaced_bytes) {
  constexpr std::uint64_t kChangeRowBytes = 16;
  return past_row.size() + replaced_bytes + kChangeRowBytes + key.size();
}
void AppendChangeRow(std::string& out, raft::Index index, std::uint32_t number);
std::string ChangeRow(raft::Index index, std::uint32_t number);
std::optional<StoredChangeRow> ParseChangeRow(std::string_view name, std::string_view value);

std::string MarkRow(raft::Index index);
std::optional<HistoryMark> ParseMarkRow(std::string_view name, std::string_view value);

}  // namespace quorate::storage
