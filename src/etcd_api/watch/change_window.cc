#include "src/etcd_api/watch/change_window.h"

#include <algorithm>
#include <numeric>

namespace quorate::etcd_api::watch {
namespace {

// Among more changes than this, a watch looks its keys up.
constexpr std::size_t kMaxScannedChanges = 128;

// Besides the key and the values: an Entry, the fields of its event, and its place in the index.
constexpr std::size_t kBytesPerChange = sizeof(KeyChange) + 160;

std::size_t MemoryOfChange(const KeyChange& change) {
  const std::size_t previous = change.previous ? change.key.size() + change.previous->size() : 0;
  return kBytesPerChange + 2 * change.key.size() + change.value.size() + previous;
}

bool Selects(const Interest& interest, const KeyChange& change) {
  const Range& range = interest.range;
  return (change.deleted ? interest.deletes : interest.puts) && change.key >= range.first &&
         (range.last.empty() || change.key < range.last);
}

bool IsIncomplete(const Interest& interest, const KeyChange& change) {
  return change.revision < interest.floor || (!change.deleted && !change.record);
}

}  // namespace

bool Contains(const Range& outer, const Range& inner) {
  if (inner.first < outer.first) return false;
  return outer.last.empty() || (!inner.last.empty() && inner.last <= outer.last);
}

std::size_t MemoryOf(const std::vector<KeyChange>& changes) {
  std::size_t bytes = 0;
  for (const KeyChange& change : changes) bytes += MemoryOfChange(change);
  return bytes;
}

void ChangeWindow::Append(ChangePage page, memory::Charge charge) {
  std::size_t total = memory_.bytes();
  for (KeyChange& change : page.changes) {
    if (change.revision <= through_) continue;
    total += MemoryOfChange(change);
    entries_.push_back({std::move(change)});
  }
  memory_.Merge(std::move(charge));
  memory_.Resize(total);
  through_ = std::max(through_, page.next.index);
  offset_ = page.offset;
}

void ChangeWindow::Trim(std::size_t bytes) {
  while (!entries_.empty() &&
         (memory_.bytes() > bytes || entries_.front().change.revision == after_)) {
    after_ = entries_.front().change.revision;
    memory_.Resize(memory_.bytes() - MemoryOfChange(entries_.front().change));
    by_key_.erase({entries_.front().change.key, dropped_++});
    entries_.pop_front();
  }
}

// Returns the offsets of the entries in `range` from offset `first` on, or nothing if the range has
// more than `max_keys` entries.
std::optional<std::vector<std::size_t>> ChangeWindow::LookUp(const Range& range, std::size_t first,
                                                             std::size_t max_keys) {
  for (std::size_t offset = by_key_.size(); offset < entries_.size(); ++offset) {
    by_key_.emplace(entries_[offset].change.key, dropped_ + offset);
  }
  std::vector<std::size_t> offsets;
  for (auto entry = by_key_.lower_bound({range.first, 0}); entry != by_key_.end(); ++entry) {
    const auto& [key, serial] = *entry;
    if (!range.last.empty() && key >= range.last) break;
    if (max_keys-- == 0) return std::nullopt;
    if (serial >= dropped_ + first) offsets.push_back(serial - dropped_);
  }
  std::ranges::sort(offsets);
  return offsets;
}

// Returns ascending offsets that include all entries in `range` from revision `start` on. Without
// the lookup, deleting many keys that each have a watch would take quadratic time.
std::vector<std::size_t> ChangeWindow::Candidates(const Range& range, std::uint64_t start) {
  const auto begin = std::ranges::lower_bound(
      entries_, start, {}, [](const Entry& entry) { return entry.change.revision; });
  const auto first = static_cast<std::size_t>(begin - entries_.begin());
  const std::size_t count = entries_.size() - first;
  if (count > kMaxScannedChanges && !Contains(range, range_)) {
    if (auto offsets = LookUp(range, first, count / 4)) return *std::move(offsets);
  }
  std::vector<std::size_t> offsets(count);
  std::iota(offsets.begin(), offsets.end(), first);
  return offsets;
}

Selection ChangeWindow::Select(const Interest& interest, std::uint64_t position,
                               std::uint64_t limit, std::uint64_t floor) {
  const std::vector<std::size_t> offsets =
      Candidates(interest.range, std::max(position + 1, interest.start));
  Selection selection{.through = std::max(position, std::min(through_, limit)),
                      .examined = offsets.size()};
  for (auto offset = offsets.begin(); offset != offsets.end();) {
    const std::uint64_t revision = entries_[*offset].change.revision;
    if (revision > limit) break;
    const std::size_t earlier_events = selection.events.size();
    std::size_t bytes = selection.bytes;
    for (; offset != offsets.end() && entries_[*offset].change.revision == revision; ++offset) {
      Entry& entry = entries_[*offset];
      if (!Selects(interest, entry.change)) continue;
      if (IsIncomplete(interest, entry.change)) selection.incomplete = true;
      if (entry.frame.bytes.empty())
        entry.frame = EventFrame::Of(entry.change, keys_->ToEtcd(entry.change.key));
      const bool with_previous = interest.previous && revision > floor;
      bytes += selection.events.emplace_back(entry.change, entry.frame, with_previous).size();
    }
    if (selection.incomplete || (earlier_events > 0 && bytes > kEventBytesPerMessage)) {
      selection.events.erase(selection.events.begin() + static_cast<std::ptrdiff_t>(earlier_events),
                             selection.events.end());
      selection.through = revision - 1;
      break;
    }
    selection.bytes = bytes;
    if (selection.events.size() > earlier_events) selection.last_event = revision;
  }
  return selection;
}

}  // namespace quorate::etcd_api::watch
