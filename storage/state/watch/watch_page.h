// Builds one page of changes for a watcher of a key range. The ChangeLog and the history rows give
// the same changes in the same order, so a watcher can alternate between them, even within an
// entry.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "base/result.h"
#include "client/proto/limits.h"
#include "raft/types.h"
#include "storage/state/watch/change_index.h"
#include "storage/state/watch/change_log.h"
#include "storage/state/watch/encoded_page.h"

namespace quorate::storage {

class ReadableState;

// The first changes of one entry within a key range, which a watcher has already received.
struct SkippedChanges {
  raft::Index entry = 0;
  std::uint32_t count = 0;
  bool has_previous = false;   // it also has the previous value of the next change
  std::uint32_t position = 0;  // WatchProgress::position of the preceding part, or 0
  friend bool operator==(const SkippedChanges&, const SkippedChanges&) = default;
};

struct WatchedRange {
  std::string_view first;
  std::string_view last;       // exclusive; empty means no upper bound
  bool with_previous = false;  // include previous values where they are known
  // Set if the watcher accepts an entry in several pages.
  std::optional<SkippedChanges> partial{};
  // With `partial`: the watcher accepts a change's two values in two pages. Otherwise a previous
  // value that does not fit is omitted.
  bool allow_split = false;

  bool Contains(std::string_view key) const { return key >= first && (last.empty() || key < last); }
};

// The defaults fill at most one frame. A page makes progress with any limits but the last.
struct PageLimits {
  // A page ends with the entry that reaches this size.
  std::size_t page_bytes = EncodedPage::kFullBytes;
  // An entry that changed more than this continues in the next page.
  std::size_t entry_bytes = wire::kMaxStoredValueBytes + (192 << 10);
  // A page ends with the entry that reaches this number of changes, inside or outside the range.
  std::size_t scanned_changes = 20'000;
  // A page ends once the records that it has read from history rows reach this size. A small record
  // counts as 16 KiB.
  std::size_t read_bytes = 8 << 20;
  // After this many changes, a page that holds few of them looks for the others by key.
  std::size_t scanned_before_search = 32;
  // A page ends before an entry that would add more changes than this, even if it is the first.
  std::size_t entry_changes = SIZE_MAX;
};

struct WatchProgress {
  raft::Index next = 0;  // the watcher has all changes of its range up to this index
  // If not 0, the page is empty because the requested changes have been compacted, or because one
  // entry changed more than a page can hold and the watcher accepts no partial pages. The watch can
  // resume after this index. For a range that has history, it is the floor.
  raft::Index compacted_through = 0;
  // For a partial page from history rows: the number of the entry's first change that remains.
  std::uint32_t position = 0;
  bool below_floor = false;  // `compacted_through` is the history's floor
  bool deferred = false;     // the page is empty because of PageLimits::entry_changes
  bool needs_disk = false;   // the page is empty because previous values must be read first
  std::size_t scanned = 0;   // the changes that were examined, inside or outside the range
  std::size_t bytes = 0;     // about the encoded size of the page
};

// Fills `page` with the changes of the key range in the index range (after, through]. The page
// holds as many whole entries as fit, or else a part of the first one. With an `index`, it skips
// most changes of other keys. Without one, it is thread-safe.
WatchProgress FillPage(const ChangeLog& changes, const WatchedRange& range, raft::Index after,
                       raft::Index through, EncodedPage& page, const PageLimits& limits = {},
                       ChangeIndex* index = nullptr);

// Like FillPage(), but reads previous values, and the history rows of `state` if the log has
// forgotten the changes and the range has history. A change whose previous value is unreadable
// counts as forgotten. `through` must not exceed the index of `state`. May wait for the disk.
Result<WatchProgress> FillDurablePage(const ChangeLog& changes, const ReadableState& state,
                                      const WatchedRange& range, raft::Index after,
                                      raft::Index through, EncodedPage& page,
                                      const PageLimits& limits = {});

// Remembers the last page, because many watchers of one range are served in succession. If each one
// scanned the changes itself, watchers that fell behind would make the next round even slower. All
// calls must concern the same incarnation. Not thread-safe.
class WatchPageCache {
 public:
  // Like FillPage(), but reuses the previous page if the arguments are the same.
  WatchProgress Fill(const ChangeLog& changes, const WatchedRange& range, raft::Index after,
                     raft::Index through, EncodedPage& page,
                     std::size_t entry_changes = PageLimits().entry_changes);

 private:
  using Request = std::tuple<raft::Index, raft::Index, std::string, std::string, bool,
                             std::optional<SkippedChanges>, bool, std::size_t>;

  std::optional<Request> request_;
  WatchProgress progress_;
  EncodedPage page_;
  ChangeIndex index_;
};

}  // namespace quorate::storage
