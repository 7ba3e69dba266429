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

void FillMeta(const RecordMeta& meta, wire::RecordMeta& out) {
  out.set_mod_index(meta.mod_index);
  out.set_create_index(meta.create_index);
  out.set_version(meta.version);
  out.set_lease(meta.lease);
}

wire::WatchPage::Change& AppendChangeTo(wire::WatchPage& page, const KeyChange& change) {
  wire::WatchPage::Change& out = *page.add_changes();
  out.set_key(change.key.data(), change.key.size());
  out.set_index(change.index);
  return out;
}

void FillCurrent(const KeyChange& change, wire::WatchPage::Change& out) {
  out.set_deleted(!change.value);
  if (change.value) out.set_value(change.value->data(), change.value->size());
  if (change.record) FillMeta(*change.record, *out.mutable_record());
}

}  // namespace

PageBuilder::PageBuilder(const WatchedRange& range, const PageLimits& limits, raft::Index through,
                         wire::WatchPage& page)
    : range_(range),
      limits_(limits),
      page_(page),
      skip_(range.partial.value_or(SkippedChanges())),
      progress_{.next = through} {
  page_.Clear();
  page_.set_skipped(skip_.count);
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
    changes_before_ = page_.changes_size();
    entry_bytes_ = 0;
  }
  ++scanned_;
  if (!range_.Contains(key)) return Step::kSkip;
  if (entry_ == skip_.entry && skip_.count > 0) {
    --skip_.count;
    return Step::kSkip;
  }
  if (range_.partial && read_bytes_ >= limits_.read_bytes && !page_.changes().empty()) {
    EndWithinEntry();
    return Step::kStop;
  }
  if (static_cast<std::size_t>(page_.changes_size() - changes_before_) >= limits_.entry_changes) {
    EndBeforeEntry();
    progress_.deferred = page_.changes().empty();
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
  const bool received = skip_.has_previous && entry_ == skip_.entry && page_.changes().empty();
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
    const bool first = range_.partial && page_.changes().empty();
    if (first && with_previous) AddPreviousOnly(change);
    if (!first || with_previous) {
      EndWithinEntry();
      return false;
    }
  }
  wire::WatchPage::Change& out = AppendChangeTo(page_, change);
  FillCurrent(change, out);
  if (with_previous) FillPrevious(change, out);
  entry_bytes_ += bytes;
  page_bytes_ += bytes;
  return true;
}

void PageBuilder::FillPrevious(const KeyChange& change, wire::WatchPage::Change& out) {
  if (change.unread_previous != nullptr)
    unread_.push_back(change.unread_previous->shared_from_this());
  if (change.previous) out.set_previous(change.previous->data(), change.previous->size());
  if (change.previous_record) FillMeta(*change.previous_record, *out.mutable_previous_record());
}

void PageBuilder::AddPreviousOnly(const KeyChange& change) {
  wire::WatchPage::Change& out = AppendChangeTo(page_, change);
  out.set_previous_only(true);
  FillPrevious(change, out);
}

// Only the first entry of a page may be partial. A later one moves to the next page.
void PageBuilder::EndWithinEntry() {
  if (changes_before_ == 0 && range_.partial) {
    progress_.next = entry_ - 1;
    return page_.set_partial(true);
  }
  if (changes_before_ == 0) progress_.compacted_through = entry_;
  EndBeforeEntry();
}

void PageBuilder::EndBeforeEntry() {
  progress_.next = entry_ - 1;
  page_.mutable_changes()->DeleteSubrange(changes_before_, page_.changes_size() - changes_before_);
}

}  // namespace quorate::storage
