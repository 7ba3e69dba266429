#include "storage/state/commands/upkeep_reads.h"

#include <memory>
#include <utility>

#include "base/bytes.h"
#include "base/progress.h"
#include "client/proto/limits.h"
#include "storage/state/history/history.h"
#include "storage/state/history/history_rows.h"

namespace quorate::storage {
namespace {

// A step also looks at the row after its last one.
template <typename Parse>
ReadableSteps ReadRowsOfSteps(const ReadableState& state, std::string_view first,
                              std::string_view last, std::size_t steps, std::size_t rows_per_step,
                              const Parse& parse) {
  const Result<std::unique_ptr<Cursor>> opened = state.NewCursor(Family::kRows, first, last);
  if (!opened) return {0, Forward(opened)};
  Cursor& row = **opened;
  std::size_t rows = 0;
  for (; row.Valid() && parse(row.key(), row.stored()); row.Next()) {
    if (++rows > steps * rows_per_step) return {steps};
  }
  const Status status = row.Valid() ? Status(FailForm()) : row.status();
  if (status) return {steps};
  return {rows == 0 ? 0 : (rows - 1) / rows_per_step, status};
}

}  // namespace

ReadableSteps ReadHistorySteps(const ReadableState& state, std::size_t steps) {
  const Result<HistoryState> history = ReadHistoryState(state);
  if (!history) return {0, Forward(history)};
  ReadableSteps marks{steps};
  if (history->oldest_mark.index != 0) {
    marks = ReadRowsOfSteps(state, MarkRow(history->oldest_mark.index), kMarkRowsEnd, steps,
                            kMaxRemovedMarks, ParseMarkRow);
  }
  const std::string first = ChangeRow(history->status.removed_below,
                                      static_cast<std::uint32_t>(history->removed_in_entry));
  const ReadableSteps changes = ReadRowsOfSteps(state, first, kChangeRowsEnd, marks.steps,
                                                wire::kMaxTrimmedChanges, ParseChangeRow);
  return changes.status ? marks : changes;
}

AttachedKeysRead ReadAttachedKeys(const ReadableState& state, AttachedKeyWindow::RowName row_name,
                                  std::uint64_t id, std::string_view first, std::size_t max_keys) {
  const std::string prefix = row_name(id, {});
  const auto opened = state.NewCursor(Family::kRows, row_name(id, first), PrefixEnd(prefix));
  if (!opened) return {.next_key = std::string(first), .status = Forward(opened)};
  Cursor& row = **opened;
  AttachedKeyWindow window(state, row_name);
  AttachedKeysRead read;
  std::string key(first);
  for (; row.Valid(); row.Next()) {
    key = row.key().substr(prefix.size());
    if (read.rows == max_keys) break;
    const Result<std::optional<SharedRecord>> found =
        window.Read(id, key, [&] { return state.GetShared(key, /*with_value=*/false); });
    if (!found) {
      read.status = Forward(found);
      break;
    }
    const std::optional<SharedRecord>& record = *found;
    ++read.rows;
    read.bytes += record ? record->stored.size() : 0;
    NoteProgress();
  }
  if (read.status) read.status = row.status();
  if (row.Valid() || !read.status) read.next_key = std::move(key);
  return read;
}

}  // namespace quorate::storage
