#include "storage/state/watch/history_page.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/injected_bugs.h"
#include "storage/state/cursor_series.h"
#include "storage/state/env/overlapped_reads.h"
#include "storage/state/history/read_history.h"
#include "storage/state/watch/page_builder.h"

namespace quorate::storage {
namespace {

// A search by key may cost as much as the scan has so far. If that is not enough, it is repeated
// when the scan has grown by this factor. A page thus costs a small multiple of the cheaper way.
constexpr std::size_t kSearchGrowth = 8;
constexpr std::size_t kMinSearchSteps = 32;
// A look ahead passes this many changes of other keys for each one that it wants.
constexpr std::size_t kScannedPerUpcoming = 16;

// The changes that a page will probably read next. Errors are left to the page's own reads.
class UpcomingChanges {
 public:
  UpcomingChanges(const ReadableState& state, const WatchedRange& range, std::size_t count)
      : state_(state.Uncounted()), range_(range), count_(count) {}

  void AddFromRows(ChangePosition from, raft::Index through) {
    static_cast<void>(ForEachChange(state_, from, [&](ChangePosition at, std::string_view key) {
      if (at.index > through) return false;
      if (range_.Contains(key)) changes_.emplace_back(at.index, key);
      ++scanned_;
      return !full();
    }));
  }

  void AddFromEntries(ChangePosition from, const ChangedEntries& found) {
    const auto& entries = found.entries;
    for (auto next = entries.lower_bound(from.index); next != entries.end() && !full(); ++next) {
      const auto& [index, entry] = *next;
      if (entry.count == 1) {
        changes_.emplace_back(index, entry.key);
      } else {
        AddFromRows({index, index == from.index ? from.number : 0}, index);
      }
    }
  }

  // Loads their records into the page cache, and returns their number.
  std::size_t Load() const {
    const auto bytes = [](const std::optional<Record>& one) { return one ? one->value.size() : 0; };
    OverlapReads(changes_.size(), [&](std::size_t number) {
      const auto& [index, key] = changes_[number];
      const Result<ChangedRecords> read = ReadChange(state_, index, key, range_.with_previous);
      return read ? bytes(read->previous) + bytes(read->current) : 0;
    });
    return changes_.size();
  }

 private:
  bool full() const {
    return changes_.size() >= count_ || scanned_ >= kScannedPerUpcoming * count_;
  }

  const ReadableState& state_;
  const WatchedRange& range_;
  const std::size_t count_;
  std::vector<std::pair<raft::Index, std::string>> changes_;
  std::size_t scanned_ = 0;
};

// One attempt to fill the page.
class RowPage {
 public:
  RowPage(const ReadableState& state, const WatchedRange& range, raft::Index through,
          EncodedPage& page, const PageLimits& limits)
      : state_(state), page_(page), through_(through), builder_(range, limits, through, page) {}

  // Abandons the page and returns the entries of the range, if a search by key has found them.
  Result<std::optional<ChangedEntries>> Scan(raft::Index after) {
    const WatchedRange& range = builder_.range();
    last_ = {.index = after + 1};
    if (range.partial && range.partial->entry == last_.index)
      last_.number = range.partial->position;
    // The rest of an entry is only scanned, because its position says where it continues.
    const bool resumes = last_.number != 0;
    if (resumes) builder_.OmitSkipped();
    ChangePosition from = last_;
    for (std::size_t search_at = 0;; search_at = kSearchGrowth * builder_.scanned() + 1) {
      bool searches = false;
      const auto visit = [&](ChangePosition at, std::string_view key) {
        if (at.index > through_) return false;
        from = at;
        searches = !resumes && builder_.scanned() >= search_at && builder_.IsSparse();
        return !searches && Offer(at, key);
      };
      QUORATE_RETURN_IF_ERROR(ForEachChange(state_, from, visit));
      if (!searches) return std::nullopt;
      auto found = FindChangedEntries(state_, range.first, range.last, after, through_,
                                      std::max(builder_.scanned(), kMinSearchSteps));
      if (!found || found->has_value()) return found;
    }
  }

  Status Read(const ChangedEntries& found) {
    entries_ = &found;
    for (const auto& [index, entry] : found.entries) {
      QUORATE_RETURN_IF_ERROR(entry.count == 1 ? ReadOnlyChange(index, entry.key)
                                               : ReadInOrder(index, entry.count));
      if (ended_) break;
    }
    return {};
  }

  Result<WatchProgress> Finish() const {
    if (!status_) return Forward(status_);
    WatchProgress progress = builder_.progress();
    if (page_.partial) progress.position = last_.number;
    QUORATE_INJECTED_BUG(kEarlyProgress) {
      if (!page_.partial) progress.next = through_;
    }
    return progress;
  }

 private:
  // The number of the change matters only if the page ends within it.
  Status ReadOnlyChange(raft::Index index, std::string_view key) {
    if (Offer({.index = index}, key) || !page_.partial) return {};
    return ForEachChange(state_, last_, [&](ChangePosition at, std::string_view changed) {
      last_ = at;
      return changed != key;
    });
  }

  // Only the change rows have the order within an entry.
  Status ReadInOrder(raft::Index index, std::uint32_t count) {
    const WatchedRange& range = builder_.range();
    const auto start = FindStartInEntry(state_, index, range.first, range.last, count);
    if (!start) return Forward(start);
    return ForEachChange(state_, {index, *start}, [&](ChangePosition at, std::string_view key) {
      return at.index == index && Offer(at, key) && (!range.Contains(key) || --count > 0);
    });
  }

  // Returns false if the page has ended.
  bool Offer(ChangePosition at, std::string_view key) {
    last_ = at;
    const PageBuilder::Step step = builder_.Offer(at.index, key);
    ended_ =
        step == PageBuilder::Step::kAdd ? !Add(at.index, key) : step == PageBuilder::Step::kStop;
    return !ended_;
  }

  std::size_t LoadUpcoming(std::size_t count) const {
    UpcomingChanges upcoming(state_, builder_.range(), count);
    if (entries_ != nullptr) {
      upcoming.AddFromEntries(last_, *entries_);
    } else {
      upcoming.AddFromRows(last_, through_);
    }
    return upcoming.Load();
  }

  bool Add(raft::Index index, std::string_view key) {
    const Result<ChangedRecords> found = window_.Read(
        [this](std::size_t count) { return LoadUpcoming(count); },
        [&] { return ReadChange(state_, index, key, builder_.range().with_previous); });
    if (!found) {
      status_ = Forward(found);
      return false;
    }
    const ChangedRecords& records = *found;
    KeyChange change;
    change.index = index;
    change.key = key;
    if (records.current) {
      change.value = records.current->value;
      change.record = WatchedMeta(&*records.current);
    }
    if (records.previous) {
      change.previous = records.previous->value;
      change.previous_record = WatchedMeta(&*records.previous);
    }
    builder_.CountRead(change.value.value_or("").size() + change.previous.value_or("").size());
    return builder_.Add(change);
  }

  const ReadableState& state_;
  EncodedPage& page_;
  const raft::Index through_;
  PageBuilder builder_;
  ChangePosition last_;                      // of the last offer
  const ChangedEntries* entries_ = nullptr;  // set after a search by key
  ReadWindow window_;
  bool ended_ = false;
  Status status_;
};

}  // namespace

Result<WatchProgress> FillPageFromRows(const ReadableState& state, const WatchedRange& range,
                                       raft::Index after, raft::Index through, EncodedPage& page,
                                       const PageLimits& limits) {
  const CursorSeries series;
  RowPage scanned(state, range, std::max(after, through), page, limits);
  const Result<std::optional<ChangedEntries>> searched = scanned.Scan(after);
  if (!searched) return Forward(searched);
  const std::optional<ChangedEntries>& found = *searched;
  if (!found) return scanned.Finish();
  RowPage by_key(state, range, found->through, page, limits);
  QUORATE_RETURN_IF_ERROR(by_key.Read(*found));
  return by_key.Finish();
}

}  // namespace quorate::storage
