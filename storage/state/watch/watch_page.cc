#include "storage/state/watch/watch_page.h"

#include <algorithm>

#include "base/situation.h"
#include "raft/injected_bugs.h"
#include "storage/state/history/read_history.h"
#include "storage/state/watch/history_page.h"
#include "storage/state/watch/page_builder.h"

namespace quorate::storage {
namespace {

// Sets `unread` if the page needs the disk.
WatchProgress FillFromLog(const ChangeLog& changes, const WatchedRange& range, raft::Index after,
                          raft::Index through, EncodedPage& page, const PageLimits& limits,
                          ChangeIndex* index, DeferredValue::List& unread) {
  const raft::Index end = std::max(after, through);
  QUORATE_INJECTED_BUG(kWatchTwice) {
    if (after > changes.compacted_through()) --after;
  }
  PageBuilder builder(range, limits, end, page);
  const auto take = [&](const KeyChange& change) { return builder.Take(change); };
  const bool known = changes.compacted_through() <= after &&
                     (index != nullptr ? index->Offer(changes, after, through, builder)
                                       : changes.ForEach(after, through, take));
  if (known && (builder.unread().empty() || page.empty())) return builder.progress();
  page.Clear();
  if (known) {
    unread = builder.unread();
    return {.next = after, .needs_disk = true, .scanned = builder.scanned()};
  }
  QUORATE_SITUATION("watch-behind");
  return {.next = end, .compacted_through = changes.compacted_through()};
}

}  // namespace

WatchProgress FillPage(const ChangeLog& changes, const WatchedRange& range, raft::Index after,
                       raft::Index through, EncodedPage& page, const PageLimits& limits,
                       ChangeIndex* index) {
  DeferredValue::List unread;
  return FillFromLog(changes, range, after, through, page, limits, index, unread);
}

Result<WatchProgress> FillDurablePage(const ChangeLog& changes, const ReadableState& state,
                                      const WatchedRange& range, raft::Index after,
                                      raft::Index through, EncodedPage& page,
                                      const PageLimits& limits) {
  DeferredValue::List unread;
  WatchProgress recent = FillFromLog(changes, range, after, through, page, limits, nullptr, unread);
  if (recent.needs_disk) {
    DeferredValue::Load(unread);
    recent = FillPage(changes, range, after, through, page, limits);
  }
  if (recent.needs_disk) {
    recent = {.next = through, .compacted_through = through};
  } else if (recent.compacted_through == 0 || changes.compacted_through() <= after) {
    return recent;
  }
  const Result<HistoryStatus> history = ReadHistoryStatus(state);
  if (!history) return std::unexpected(history.error());
  if (!history->Covers(range.first, range.last)) return recent;
  // The changes at the floor are stored too.
  if (const raft::Index floor = history->FloorFor(after); after + 1 < floor) {
    QUORATE_SITUATION("watch-below-floor");
    return WatchProgress{.next = after, .compacted_through = floor, .below_floor = true};
  }
  QUORATE_SITUATION("watch-from-history");
  return FillPageFromRows(state, range, after, through, page, limits);
}

WatchProgress WatchPageCache::Fill(const ChangeLog& changes, const WatchedRange& range,
                                   raft::Index after, raft::Index through, EncodedPage& page,
                                   std::size_t entry_changes) {
  const auto request = std::tie(after, through, range.first, range.last, range.with_previous,
                                range.partial, range.allow_split, entry_changes);
  if (request_ && *request_ == request) {
    page = page_;
    progress_.scanned = 0;
    return progress_;
  }
  progress_ =
      FillPage(changes, range, after, through, page, {.entry_changes = entry_changes}, &index_);
  // If the values cost more than the search, building the page again is as cheap as copying it.
  constexpr std::size_t kBytesPerScannedChange = 1 << 10;
  if (progress_.needs_disk || progress_.bytes > kBytesPerScannedChange * (progress_.scanned + 1)) {
    request_.reset();
    return progress_;
  }
  request_.emplace(after, through, range.first, range.last, range.with_previous, range.partial,
                   range.allow_split, entry_changes);
  page_ = page;
  return progress_;
}

}  // namespace quorate::storage
