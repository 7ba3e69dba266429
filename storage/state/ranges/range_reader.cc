#include "storage/state/ranges/range_reader.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "storage/state/counting_state.h"
#include "storage/state/record_at_cursor.h"

namespace quorate::storage {
namespace {

bool IsInverted(const wire::KeyRange& range) {
  return !range.last().empty() && range.last() <= range.first();
}

}  // namespace

// A record keeps the version that it had when history was switched off, but it no longer counts.
bool RangeReader::HasOutdatedVersion(std::string_view key, const RecordHead& head) const {
  return bounded_work_ && head.version > 1 && !history_.Covers(key);
}

Checked<std::optional<SharedRecord>> RangeReader::Get(std::string_view key, bool with_value) const {
  Result<std::optional<SharedRecord>> found = state_.GetShared(key, with_value);
  if (!found) return Forward(found);
  std::optional<SharedRecord>& record = *found;
  const std::size_t value_bytes = record ? record->value_bytes : 0;
  budget_.NoteValue(value_bytes);
  budget_.SpendOnNamedKey(key.size() + value_bytes);
  QUORATE_RETURN_IF_ERROR(budget_.Check());
  if (record && HasOutdatedVersion(key, record->head)) {
    record->head = NextVersion(record->head, nullptr);  // no past row takes its encoding
  }
  return std::move(record);
}

Checked<> RangeReader::ForEach(const wire::KeyRange& range, bool with_values,
                               const Visitor& visit) const {
  if (!range.has_last()) {
    const Checked<std::optional<SharedRecord>> found = Get(range.first(), with_values);
    if (!found) return Forward(found);
    if (const auto& record = *found) visit(range.first(), record->head, record->view());
    return {};
  }
  if (IsInverted(range)) return {};
  const auto opened = state_.NewCursor(Family::kRecords, range.first(), range.last());
  if (!opened) return Forward(opened);
  Cursor& cursor = **opened;
  for (; cursor.Valid(); cursor.Next()) {
    const std::string_view key = cursor.key();
    const RecordAtCursor record = RecordAtCursor::Of(cursor.outline());
    if (!record.head) return FailRecordAt(cursor);
    const RecordHead head =
        HasOutdatedVersion(key, *record.head) ? NextVersion(*record.head, nullptr) : *record.head;
    budget_.NoteValue(record.value_bytes);
    if (!budget_.Spend(key.size() + record.value_bytes)) break;
    const Result<std::string_view> value = record.Value(cursor, with_values);
    if (!value) return Forward(value);
    if (!visit(key, head, {*value, record.value_bytes})) break;
  }
  QUORATE_RETURN_IF_ERROR(cursor.status());
  return budget_.Check();
}

// The current record is read first so that it counts, even if the past one is much shorter.
Checked<> RangeReader::VisitAsOf(std::string_view key, raft::Index index, bool with_value,
                                 const std::function<bool(const PastKey&)>& visit) const {
  const Checked<std::optional<SharedRecord>> found = Get(key, with_value);
  if (!found) return Forward(found);
  const std::optional<SharedRecord>& current = *found;
  if (current && current->head.mod_index <= index) {
    visit({.key = key,
           .head = current->head,
           .value = current->view().text_or_empty(),
           .value_bytes = current->value_bytes});
    return {};
  }
  // Every release charges the allowance for this second lookup.
  QUORATE_RETURN_IF_ERROR(state_.GetShared(key, /*with_value=*/false));
  Checked<> counted;
  QUORATE_RETURN_IF_ERROR(VisitReplaced(state_, key, index, with_value, [&](const PastKey& past) {
    budget_.SpendBytes(past.value_bytes);
    counted = budget_.Check();
    if (counted) visit(past);
  }));
  return counted;
}

Checked<> RangeReader::ForEachAsOf(const wire::KeyRange& range, raft::Index index, bool with_values,
                                   const std::function<bool(const PastKey&)>& visit) const {
  const bool covered = range.has_last() ? history_.Covers(range.first(), range.last())
                                        : history_.Covers(range.first());
  if (!covered) return Refuse(Outcome::kNoHistory);
  if (index > index_) return Refuse(Outcome::kFutureIndex, index_);
  const raft::Index floor = history_.FloorFor(index);
  if (index < floor) return Refuse(Outcome::kCompacted, floor);
  if (!range.has_last()) return VisitAsOf(range.first(), index, with_values, visit);
  return IsInverted(range) ? Checked<>() : ScanAsOf(range, index, with_values, visit);
}

// The scan also passes versions that it does not report, and these may be far larger. The rows on
// which storage::ForEachAsOf() stops therefore decide what commands do.
Checked<> RangeReader::ScanAsOf(const wire::KeyRange& range, raft::Index index, bool with_values,
                                const std::function<bool(const PastKey&)>& visit) const {
  Work scanned;
  const auto spend_passed = [&](std::uint64_t reported) {
    const std::uint64_t read = std::exchange(scanned.bytes_read, 0);
    return !bounded_work_ || budget_.SpendOutdated(0, read - std::min(read, reported));
  };
  const auto counted = [&](const PastKey& past) {
    const std::size_t bytes = past.key.size() + past.value_bytes + past.skipped_bytes;
    return budget_.Spend(bytes) && spend_passed(bytes) && visit(past);
  };
  QUORATE_RETURN_IF_ERROR(storage::ForEachAsOf(CountingState(state_, scanned), range.first(),
                                               range.last(), index, counted, with_values));
  spend_passed(0);
  return budget_.Check();
}

Checked<> RangeReader::ForEachChange(
    ChangePosition from, const std::function<bool(ChangePosition, std::string_view)>& visit) const {
  const auto counted = [&](ChangePosition at, std::string_view key) {
    return budget_.Spend(key.size()) && visit(at, key);
  };
  QUORATE_RETURN_IF_ERROR(storage::ForEachChange(state_, from, counted));
  return budget_.Check();
}

}  // namespace quorate::storage
