#include "storage/state/ranges/range_reader.h"

#include <algorithm>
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

Checked<std::optional<Record>> RangeReader::Get(std::string_view key) const {
  Result<std::optional<Record>> found = state_.Get(key);
  if (!found) return Forward(found);
  std::optional<Record>& record = *found;
  budget_.Spend(key.size() + (record ? record->value.size() : 0));
  QUORATE_RETURN_IF_ERROR(budget_.Check());
  if (record && HasOutdatedVersion(key, *record)) {
    static_cast<RecordHead&>(*record) = NextVersion(*record, nullptr);
  }
  return std::move(record);
}

Checked<> RangeReader::ForEach(const wire::KeyRange& range, const ReadableState::Visitor& visit,
                               bool with_values) const {
  if (!range.has_last()) {
    const Checked<std::optional<Record>> found = Get(range.first());
    if (!found) return Forward(found);
    if (const std::optional<Record>& record = *found) visit(range.first(), *record, record->value);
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
    const RecordHead& head = *record.head;
    if (!budget_.Spend(key.size() + record.value_bytes)) break;
    const Result<std::string_view> value = record.Value(cursor, with_values);
    if (!value) return Forward(value);
    if (!visit(key, HasOutdatedVersion(key, head) ? NextVersion(head, nullptr) : head, *value))
      break;
  }
  QUORATE_RETURN_IF_ERROR(cursor.status());
  return budget_.Check();
}

// The current record is read first so that it counts, even if the past one is much shorter.
Checked<PastRecord> RangeReader::GetAsOf(std::string_view key, raft::Index index) const {
  Checked<std::optional<Record>> found = Get(key);
  if (!found) return Forward(found);
  std::optional<Record>& current = *found;
  if (current && current->mod_index <= index) return PastRecord{std::move(current)};
  Result<PastRecord> past = storage::GetAsOf(state_, key, index);
  if (!past) return Forward(past);
  if (const std::optional<Record>& record = past->record) budget_.SpendBytes(record->value.size());
  QUORATE_RETURN_IF_ERROR(budget_.Check());
  return std::move(*past);
}

Checked<> RangeReader::ForEachAsOf(const wire::KeyRange& range, raft::Index index,
                                   const std::function<bool(const PastKey&)>& visit) const {
  const bool covered = range.has_last() ? history_.Covers(range.first(), range.last())
                                        : history_.Covers(range.first());
  if (!covered) return Refuse(Outcome::kNoHistory);
  if (index > index_) return Refuse(Outcome::kFutureIndex, index_);
  const raft::Index floor = history_.FloorFor(index);
  if (index < floor) return Refuse(Outcome::kCompacted, floor);
  if (!range.has_last()) {
    const Checked<PastRecord> past = GetAsOf(range.first(), index);
    if (!past) return Forward(past);
    const std::optional<Record>& record = past->record;
    visit({range.first(), record, record ? record->value : std::string_view(), past->changed});
    return {};
  }
  return IsInverted(range) ? Checked<>() : ScanAsOf(range, index, visit);
}

// The scan also passes versions that it does not report, and these may be far larger. The rows on
// which storage::ForEachAsOf() stops therefore decide what commands do.
Checked<> RangeReader::ScanAsOf(const wire::KeyRange& range, raft::Index index,
                                const std::function<bool(const PastKey&)>& visit) const {
  Work scanned;
  const auto spend_passed = [&](std::uint64_t reported) {
    const std::uint64_t read = std::exchange(scanned.bytes_read, 0);
    return !bounded_work_ || budget_.SpendOutdated(0, read - std::min(read, reported));
  };
  const auto counted = [&](const PastKey& past) {
    const std::size_t bytes = past.key.size() + past.value.size() + past.skipped_bytes;
    return budget_.Spend(bytes) && spend_passed(bytes) && visit(past);
  };
  QUORATE_RETURN_IF_ERROR(storage::ForEachAsOf(CountingState(state_, scanned), range.first(),
                                               range.last(), index, counted));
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
