#include "src/server/reads/short_page_reader.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "client/proto/limits.h"
#include "src/server/reads/scan_page_reader.h"
#include "storage/state/env/disk_reads.h"

namespace quorate::server {
namespace {

// Each of these is a fraction of a millisecond of work.
constexpr std::size_t kMaxShortPageItems = 1'000;
constexpr std::size_t kMaxShortPageBytes = 256 << 10;
constexpr std::size_t kMaxSortedKeys = 2'048;
constexpr PageEffort kShortEffort{.absent_keys = 128,
                                  .skipped_bytes = kMaxShortPageBytes,
                                  .deleted_keys = 1'024,
                                  .always_advances = false};
// The deletions of more entries are not looked up in the change log, which would have to be sorted.
constexpr raft::Index kMaxSearchedEntries = 4'096;
constexpr std::size_t kReservedItems = 16;

bool IsSimpleScan(const Range& range, const ScanOptions& options) {
  return options.separator.empty() && (range.last.empty() || range.first < range.last) &&
         std::max(range.first.size(), range.last.size()) <= wire::kMaxKeyBytes;
}

Cursor CursorOf(const Range& range, const ScanOptions& options) {
  using enum Cursor::Content;
  Cursor from;
  from.order = {options.descending};
  from.next = from.order.StartOf({range.first, range.last});
  from.end = from.order.EndOf({range.first, range.last});
  from.content = options.keys_only ? kKeys : kRecords;
  if (options.count_only) from.content = kCount;
  from.max_items = kMaxShortPageItems;
  if (options.page_items != 0)
    from.max_items = std::min<std::size_t>(options.page_items, from.max_items);
  from.remaining = options.limit != 0 ? options.limit : std::numeric_limits<std::uint64_t>::max();
  from.as_of = options.level.as_of ? options.level.as_of->index : 0;
  return from;
}

Item ItemOf(std::string_view key, const storage::RecordHead& head, std::string_view value) {
  return {.key = std::string(key),
          .value = std::string(value),
          .revision = head.mod_index,
          .attached = head.owner != 0,
          .create_revision = head.create_index,
          .version = head.version,
          .lease = head.lease};
}

storage::Status ReadItems(const HistoryView& source, const Cursor& from,
                          storage::DeletionIndex& deletions, EncodedPage& page) {
  const storage::StateView& view = *source.view;
  const raft::Index index = view.at().index;
  ReadWork work;
  if (from.as_of == 0 || from.as_of == index) {
    return ReadCurrentItems(view, source.history, from, from.next, page, work);
  }
  std::optional<storage::DeletedKeys> deleted;
  if (index - from.as_of <= kMaxSearchedEntries) {
    const auto [first, last] = from.rest();
    deleted = deletions.Find(source.state->changes(), {first, last, from.as_of, index}, from.order);
  }
  return ReadPastItems(view, from, from.next, page, work, deleted ? &*deleted : nullptr);
}

}  // namespace

std::optional<ShortPage> ShortPageReader::Read(
    const std::shared_ptr<const storage::StateMachine>& state, const Range& range,
    const ScanOptions& options, const FindTtl& find_ttl) {
  if (!IsSimpleScan(range, options)) return std::nullopt;
  storage::NoWaiting no_waiting;
  no_waiting.max_sorted_keys = kMaxSortedKeys;
  auto view = ShareHistoryView(state);
  if (!view) return std::nullopt;
  const Cursor from = CursorOf(range, options);
  const storage::HistoryStatus& history = (*view)->history;
  if (from.as_of != 0 &&
      !ValidatePastRead(history, history.Covers(range.first, range.last), from.as_of)) {
    return std::nullopt;
  }
  ShortPage result{.view = *std::move(view)};
  std::vector<Item>& items = result.page.items;
  bool has_ttls = true;
  const auto copy = [&](std::string_view key, const storage::RecordHead& head,
                        std::string_view value) {
    if (items.empty()) items.reserve(kReservedItems);
    Item& item = items.emplace_back(ItemOf(key, head, value));
    has_ttls = has_ttls && find_ttl(head.deadline_us, item.ttl);
  };
  EncodedPage page;
  page.max_bytes = kMaxShortPageBytes;
  page.effort = kShortEffort;
  page.copy = std::cref(copy);
  if (!ReadItems(*result.view, from, deletions_, page) || page.paused_at || !has_ttls) {
    return std::nullopt;
  }
  result.bytes = page.bytes();
  result.page.count = page.count;
  result.page.marks_attached = true;
  result.page.resume = std::move(page.next).value_or("");
  return result;
}

}  // namespace quorate::server
