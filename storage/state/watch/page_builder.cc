#include "storage/state/watch/page_builder.h"

#include <algorithm>
#include <optional>

namespace quorate::storage {
namespace {

// Upper bounds of the encoded size without keys and values.
constexpr std::size_t kChangeOverhead = 32;
constexpr std::size_t kMetaOverhead = 48;
// A lookup in the database takes about as long as reading this many bytes.
constexpr std::size_t kLookupBytes = 16 << 10;
// Without partial pages, previous values must not make an entry too large. Longer ones are omitted,
// and so are all that follow the first bytes of the entry.
constexpr std::size_t kMaxOptionalPreviousBytes = 64 << 10;
constexpr std::size_t kEntryBytesWithPrevious = 128 << 10;

static_assert(PageLimits().page_bytes + PageLimits().entry_bytes + wire::kMaxHeaderBytes <=
              wire::kMaxClientFrameBytes);
static_assert(kChangeOverhead + kMetaOverhead + wire::kMaxKeyBytes + wire::kMaxStoredValueBytes <=
              PageLimits().entry_bytes);

std::size_t EncodedSize(std::size_t value_bytes, const std::optional<RecordMeta>& record) {
  return value_bytes + (record ? kMetaOverhead : 0);
}

std::size_t PreviousBytes(const KeyChange& change) {
  if (change.unread_previous != nullptr) return change.unread_previous->size();
  return change.previous.value_or("").size();
}

}  // namespace

PageBuilder::PageBuilder(const WatchedRange& range, const PageLimits& limits, raft::Index through,
                         EncodedPage& page)
    : range_(range),
      limits_(limits),
      page_(page),
      skip_(range.partial.value_or(SkippedChanges())),
      progress_{.next = through} {
  page_.Clear();
}

WatchProgress PageBuilder::progress() const {
  WatchProgress progress = progress_;
  progress.scanned = scanned_;
  progress.bytes = page_bytes_;
  return progress;
}

bool PageBuilder::IsFull() const {
  return page_bytes_ >= limits_.page_bytes || scanned_ >= limits_.scanned_changes ||
         read_bytes_ >= limits_.read_bytes;
}

PageBuilder::Step PageBuilder::Offer(raft::Index index, std::string_view key) {
  if (index != entry_) {
    if (entry_ != 0 && IsFull()) {
      progress_.next = index - 1;
      return Step::kStop;
    }
    entry_ = index;
    before_entry_ = page_.size();
    entry_bytes_ = 0;
  }
  ++scanned_;
  if (!range_.Contains(key)) return Step::kSkip;
  if (entry_ == skip_.entry && skip_.count > 0) {
    --skip_.count;
    return Step::kSkip;
  }
  if (range_.partial && read_bytes_ >= limits_.read_bytes && !page_.empty()) {
    EndWithinEntry();
    return Step::kStop;
  }
  if (page_.size().changes - before_entry_.changes >= limits_.entry_changes) {
    EndBeforeEntry();
    progress_.deferred = page_.empty();
    return Step::kStop;
  }
  return Step::kAdd;
}

void PageBuilder::CountRead(std::size_t bytes) {
  read_bytes_ += std::max(bytes, kLookupBytes);
}

bool PageBuilder::WantsPrevious(const KeyChange& change) const {
  if (!range_.with_previous || (!change.previous && change.unread_previous == nullptr))
    return false;
  if (!range_.partial) {
    return entry_bytes_ < kEntryBytesWithPrevious &&
           PreviousBytes(change) <= kMaxOptionalPreviousBytes;
  }
  const bool received = skip_.has_previous && entry_ == skip_.entry && page_.empty();
  return !received;
}

bool PageBuilder::Add(const KeyChange& change) {
  const std::size_t current_bytes = kChangeOverhead + change.key.size() +
                                    EncodedSize(change.value.value_or("").size(), change.record);
  const std::size_t both_bytes =
      current_bytes + EncodedSize(PreviousBytes(change), change.previous_record);
  const bool splittable = range_.partial && range_.allow_split;
  const bool with_previous =
      WantsPrevious(change) && (splittable || both_bytes <= limits_.entry_bytes);
  const std::size_t bytes = with_previous ? both_bytes : current_bytes;
  if (entry_bytes_ + bytes > limits_.entry_bytes) {
    // The first change of a partial page is never postponed, so that every page makes progress.
    const bool first = range_.partial && page_.empty();
    if (first && with_previous) Append(change, EncodedPage::Values::kPrevious);
    if (!first || with_previous) {
      EndWithinEntry();
      return false;
    }
  }
  Append(change, with_previous ? EncodedPage::Values::kBoth : EncodedPage::Values::kCurrent);
  entry_bytes_ += bytes;
  page_bytes_ += bytes;
  return true;
}

void PageBuilder::Append(const KeyChange& change, EncodedPage::Values values) {
  if (change.unread_previous != nullptr && values != EncodedPage::Values::kCurrent)
    unread_.push_back(change.unread_previous->shared_from_this());
  page_.Append(change, values);
}

// Only the first entry of a page may be partial. A later one moves to the next page.
void PageBuilder::EndWithinEntry() {
  if (before_entry_.changes == 0 && range_.partial) {
    progress_.next = entry_ - 1;
    page_.partial = true;
    return;
  }
  if (before_entry_.changes == 0) progress_.compacted_through = entry_;
  EndBeforeEntry();
}

void PageBuilder::EndBeforeEntry() {
  progress_.next = entry_ - 1;
  page_.Truncate(before_entry_);
}

}  // namespace quorate::storage
