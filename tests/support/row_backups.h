// Checks a backup of rows against one of the database's files.
#pragma once

#include <gtest/gtest.h>

#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/state/db/database.h"
#include "storage/state/db/database_builder.h"
#include "storage/state/db/row_block.h"
#include "storage/state/history/history_rows.h"
#include "storage/state/values/value_reference.h"

namespace quorate::storage::row_backups {

using Blocks = std::vector<std::string>;
using Rows = std::map<std::string, std::string>;

inline Result<Blocks> ReadBlocks(LiveRows& rows) {
  Blocks blocks;
  for (RowPlace place;;) {
    Result<std::string> block = rows.ReadBlock(place);
    if (!block) return Forward(block);
    if (block->empty()) return blocks;
    blocks.push_back(std::move(*block));
  }
}

// Everything that a backup holds.
struct Contents final : DatabaseBuilder {
  Status Add(Family family, std::string_view key, std::string_view value) override {
    (family == Family::kRecords ? records : rows).emplace(key, value);
    return {};
  }
  Status AddValue(std::string_view name, std::string_view value) override {
    values.emplace(name, value);
    return {};
  }
  Status Flush() override { return {}; }
  Status Finish(raft::Position /*position*/, const std::string& /*snapshot*/) override {
    return {};
  }

  Rows records;
  Rows values;
  Rows rows;
};

inline Status Load(const Blocks& blocks, DatabaseBuilder& database) {
  for (const std::string& block : blocks) QUORATE_RETURN_IF_ERROR(LoadRowBlock(block, database));
  return database.Flush();
}

inline bool IsChangeOfHistory(const std::string& row) {
  return row.starts_with("h/c") || row.starts_with("h/p");
}

// Returns the names of all that a restore would not bring back.
inline std::vector<std::string> Surplus(const Contents& contents) {
  std::vector<std::string> surplus;
  Rows unreferenced = contents.values;
  for (const auto& [key, stored] : contents.records) {
    const auto reference = ValueReference::Parse(stored);
    if (reference) unreferenced.erase(ValueName{reference->mod_index, key}.Encode());
    const auto record = DecodeRecord(reference ? reference->prefix : std::string_view(stored));
    if (!record || record->owner != 0) surplus.push_back(key);
  }
  for (const auto& [name, value] : unreferenced) surplus.push_back(name);
  for (const auto& [name, row] : contents.rows) {
    const bool of_session = name.starts_with("session/") && name != "session/clock";
    if (of_session || IsChangeOfHistory(name)) surplus.push_back(name);
  }
  return surplus;
}

// Returns the whole records and the rows of the database after a restore.
inline Result<std::pair<Rows, Rows>> Adopt(const std::string& path,
                                           const raft::SnapshotMark& start) {
  QUORATE_RETURN_IF_ERROR(AdoptDatabase(path, {}, start));
  const auto state = OpenDatabase(path, {});
  if (!state) return Forward(state);
  const std::unique_ptr<StateView> view = (*state)->BulkView();
  std::pair<Rows, Rows> all;
  for (const Family family : {Family::kRecords, Family::kRows}) {
    const auto opened = view->NewCursor(family, "", "");
    if (!opened) return Forward(opened);
    Rows& found = family == Family::kRecords ? all.first : all.second;
    for (Cursor& cursor = **opened; cursor.Valid(); cursor.Next()) {
      found.emplace(cursor.key(), cursor.stored());
    }
    QUORATE_RETURN_IF_ERROR((*opened)->status());
  }
  return all;
}

// A restored cluster begins by removing the changes, which are all below its floor.
inline void TrimHistory(Rows& rows) {
  std::erase_if(rows, [](const auto& row) { return IsChangeOfHistory(row.first); });
  const auto row = rows.find(std::string(kHistoryStateRow));
  if (row == rows.end()) return;
  HistoryState state = DecodeHistoryState(row->second).value();
  state.status.changes = state.status.bytes = state.removed_in_entry = 0;
  state.status.removed_below = state.status.floor;
  row->second = EncodeHistoryState(state);
}

// Fails unless the rows of `source` restore to the same state as its files, and hold nothing more.
// `scratch` is a new directory. `forge` may change the backup.
inline Status CheckRowBackup(StateMachine& source, const std::string& scratch,
                             const std::function<void(Blocks&)>& forge = nullptr) {
  std::filesystem::create_directories(scratch);
  const Result<raft::SnapshotMark> mark = source.Checkpoint(scratch + "/files");
  if (!mark) return Forward(mark);
  Result<Blocks> blocks = ReadBlocks(*source.RowsOfCheckpoint(scratch + "/files"));
  if (!blocks) return Forward(blocks);
  if (forge) forge(*blocks);
  Contents contents;
  QUORATE_RETURN_IF_ERROR(Load(*blocks, contents));
  if (const auto surplus = Surplus(contents); !surplus.empty()) {
    return Fail(ErrorCode::kMismatch, "the backup holds " + ::testing::PrintToString(surplus));
  }
  {
    const auto builder = DatabaseBuilder::Create(scratch + "/rows", {});
    if (!builder) return Forward(builder);
    QUORATE_RETURN_IF_ERROR(Load(*blocks, **builder));
  }
  auto from_files = Adopt(scratch + "/files", *mark);
  if (!from_files) return Forward(from_files);
  const auto from_rows = Adopt(scratch + "/rows", *mark);
  if (!from_rows) return Forward(from_rows);
  TrimHistory(from_files->second);
  if (*from_rows == *from_files) return {};
  return Fail(ErrorCode::kMismatch, "the rows restore to another state than the files");
}

}  // namespace quorate::storage::row_backups
