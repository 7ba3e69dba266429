#include "src/server/reads/scan_page_reader.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/bytes.h"
#include "client/proto/frame.h"
#include "client/proto/limits.h"
#include "src/server/reads/past_reads.h"
#include "storage/state/counting_state.h"
#include "storage/state/history/history_rows.h"
#include "storage/state/history/read_history.h"
#include "storage/state/skip_limit.h"

namespace quorate::server {
namespace {

// Room for a last record that is longer than the first. Growing the buffer copies the whole page.
constexpr std::size_t kPageSlackBytes = 64 << 10;
static_assert(wire::kMaxStoredValueBytes + wire::kMaxKeyBytes + 2 * ScanPageWriter::kItemOverhead +
                  wire::kMaxHeaderBytes <=
              wire::kMaxClientFrameBytes);
// Limits the work for a page that sends only keys or a count.
constexpr std::size_t kMaxReadBytes = 1 << 20;
// Each group of a listing costs a seek. After this many, other reads get their turn.
constexpr std::size_t kMaxGroupsPerJob = 128;

// Returns the prefix under which a listing shows `key`, or an empty one if it shows the key itself.
std::string_view ListedPrefixOf(const Cursor& from, std::string_view key) {
  if (from.separator.empty()) return {};
  const std::size_t found = key.find(from.separator, from.prefix_bytes);
  return key.substr(0, found == std::string_view::npos ? 0 : found + from.separator.size());
}

// Returns the bound just before a key or a group. A client may send it back, so it must be no
// longer than a key.
std::string StartOfItem(storage::KeyOrder order, std::string_view name, bool is_group) {
  const bool is_prefix = is_group || name.size() >= wire::kMaxKeyBytes;
  return is_prefix ? std::string(order.StartOf({name, PrefixEnd(name)})) : order.Before(name);
}

// Whether the range continues after `passed`, the end of a key or a group.
bool ContinuesAfter(const Cursor& from, std::string_view passed) {
  return !passed.empty() && (from.end.empty() || from.order.Precedes(passed, from.end));
}

// The first item is the best guess at the others.
void ReserveAtFirstItem(const Cursor& from, std::size_t item_bytes, EncodedPage& page) {
  if (page.count != 0) return;
  const std::size_t bytes = item_bytes + ScanPageWriter::kItemOverhead;
  const auto items = std::min<std::uint64_t>(from.max_items, from.remaining);
  page.items.Reserve(
      std::min<std::uint64_t>(2 * items * bytes, page.max_bytes + bytes + kPageSlackBytes));
}

void AddRecord(const Cursor& from, std::string_view key, const storage::RecordHead& head,
               std::string_view value, EncodedPage& page) {
  if (page.copy) {
    page.copied_bytes += key.size() + value.size();
    return page.copy(key, head, value);
  }
  ReserveAtFirstItem(from, key.size() + value.size(), page);
  page.items.Add(key, head, value);
}

void AddGroup(const Cursor& from, std::string_view group, EncodedPage& page) {
  ReserveAtFirstItem(from, group.size(), page);
  page.items.AddPrefix(group);
}

// Adds a record or its group, unless the page is full. Returns whether the next record may follow.
bool AddToPage(const Cursor& from, std::string_view key, const storage::RecordHead& head,
               std::string_view value, EncodedPage& page) {
  const std::string_view group = ListedPrefixOf(from, key);
  const std::string_view sent =
      from.content == Cursor::Content::kRecords && group.empty() ? value : "";
  const bool fits = page.count == 0 || page.bytes() + sent.size() <= wire::kMaxStoredValueBytes;
  if (page.count == from.max_items || page.bytes() >= page.max_bytes ||
      page.read_bytes >= kMaxReadBytes || !fits) {
    page.next = StartOfItem(from.order, group.empty() ? key : group, !group.empty());
    return false;
  }
  page.read_bytes += key.size() + value.size();
  page.may_expire = page.may_expire || head.MayExpire();
  if (from.content == Cursor::Content::kRecords || from.content == Cursor::Content::kKeys) {
    group.empty() ? AddRecord(from, key, head, sent, page) : AddGroup(from, group, page);
  }
  if (++page.count >= from.remaining) return false;
  if (!group.empty()) page.group_end = from.order.EndOf({group, PrefixEnd(group)});
  return group.empty();
}

// Calls `read` with `start`, and again with the end of each group at which it stops.
template <typename ReadFrom>
storage::Status ReadAcrossGroups(const Cursor& from, std::string start, EncodedPage& page,
                                 ReadWork& work, const ReadFrom& read) {
  const storage::SkipLimit deleted(storage::SkipLimit::kOnlyCount);
  for (std::size_t n = 0; n < kMaxGroupsPerJob && deleted.skipped() < page.effort.deleted_keys;
       ++n) {
    QUORATE_RETURN_IF_ERROR(read(from.order.Between(start, from.end)));
    start = std::exchange(page.group_end, std::nullopt).value_or("");
    if (!ContinuesAfter(from, start)) return {};
    ++work.lookups;
  }
  page.paused_at = std::move(start);
  return {};
}

storage::Status ReadCurrentPage(const storage::ReadableState& view,
                                const storage::HistoryStatus& history, const Cursor& from,
                                storage::KeyOrder::Range range, EncodedPage& page,
                                storage::Work& work) {
  const storage::SkipLimit limit(page.effort.deleted_keys, from.order);
  const std::optional<std::string>& stop = limit.stop(storage::Family::kRecords);
  bool open = true;
  const auto visit = [&](std::string_view key, const storage::RecordHead& head,
                         std::string_view value) {
    if (stop && !from.order.Precedes(key, *stop)) return false;
    work.Read(1, key.size() + value.size());
    open = AddToPage(from, key, ReportedHead(head, history.Covers(key)), value, page);
    return open;
  };
  const bool with_values = from.content == Cursor::Content::kRecords;
  QUORATE_RETURN_IF_ERROR(view.Visit(range.first, range.last, {from.order, with_values}, visit));
  if (open && stop) page.paused_at = from.order.Before(*stop);
  return {};
}

// Returns the first key whose record or past rows may be incomplete.
std::optional<std::string> PastStopOf(const storage::SkipLimit& limit, storage::KeyOrder order) {
  const std::optional<std::string>& record = limit.stop(storage::Family::kRecords);
  const std::optional<std::string>& row = limit.stop(storage::Family::kRows);
  if (!row) return record;
  std::string key;
  storage::ParsePastRow(*row, key);
  return record && order.Precedes(*record, key) ? *record : key;
}

bool AddPastKey(const Cursor& from, const storage::PastKey& past, EncodedPage& page) {
  if (page.absent == page.effort.absent_keys || page.skipped_bytes >= page.effort.skipped_bytes) {
    (page.effort.always_advances ? page.next : page.paused_at) =
        StartOfItem(from.order, past.key, /*is_group=*/false);
    return false;
  }
  page.skipped_bytes += past.skipped_bytes;
  if (past.head) return AddToPage(from, past.key, *past.head, past.value, page);
  ++page.absent;
  return true;
}

storage::Status ReadPastPage(const storage::ReadableState& view, const Cursor& from,
                             storage::KeyOrder::Range range,
                             const storage::NextDeletedKey& next_deleted, EncodedPage& page) {
  const storage::KeyOrder order = from.order;
  const bool with_values = from.content == Cursor::Content::kRecords;
  const storage::SkipLimit limit(page.effort.deleted_keys, order);
  std::optional<std::string> visited;
  bool open = true;
  const auto add = [&](const storage::PastKey& past) {
    visited = past.key;
    open = AddPastKey(from, past, page);
    return open;
  };
  const auto add_if_complete = [&](const storage::PastKey& past) {
    const std::optional<std::string> stop = PastStopOf(limit, order);
    return (!stop || order.Precedes(past.key, *stop)) && add(past);
  };
  QUORATE_RETURN_IF_ERROR(storage::ForEachAsOf(view, range.first, range.last, from.as_of,
                                               add_if_complete, with_values, next_deleted, order));
  const std::optional<std::string> stop = PastStopOf(limit, order);
  if (!stop || !open) return {};
  if (!page.effort.always_advances) {
    page.paused_at = order.Before(*stop);
    return {};
  }
  // One key may have more removed rows than the limit, and would then stop every job. An ascending
  // read of that key alone starts above them.
  if (!visited || order.Precedes(*visited, *stop)) {
    const storage::SkipLimit unlimited(storage::SkipLimit::kOnlyCount);
    QUORATE_RETURN_IF_ERROR(
        storage::ForEachAsOf(view, *stop, *stop + '\0', from.as_of, add, with_values));
    visited = stop;
  }
  std::string rest = order.After(*visited);
  if (open && ContinuesAfter(from, rest)) page.paused_at = std::move(rest);
  return {};
}

}  // namespace

storage::Status ReadCurrentItems(const storage::ReadableState& view,
                                 const storage::HistoryStatus& history, const Cursor& from,
                                 std::string_view start, EncodedPage& page, ReadWork& work) {
  return ReadAcrossGroups(from, std::string(start), page, work,
                          [&](storage::KeyOrder::Range range) {
                            return ReadCurrentPage(view, history, from, range, page, work);
                          });
}

storage::Status ReadPastItems(const storage::ReadableState& view, const Cursor& from,
                              std::string_view start, EncodedPage& page, ReadWork& work,
                              storage::DeletedKeys* deleted) {
  storage::NextDeletedKey next_deleted;
  if (deleted != nullptr) next_deleted = std::bind_front(&storage::DeletedKeys::FirstFrom, deleted);
  return ReadAcrossGroups(
      from, std::string(start), page, work, [&](storage::KeyOrder::Range range) {
        return ReadPastPage(storage::CountingState(view, work), from, range, next_deleted, page);
      });
}

}  // namespace quorate::server
