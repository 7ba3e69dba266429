#include "storage/state/tombstones/slow_ranges.h"

#include <algorithm>
#include <utility>

namespace quorate::storage {
namespace {

bool SpansTouch(const KeySet::Span& a, const KeySet::Span& b) {
  return (a.last.empty() || b.first <= a.last) && (b.last.empty() || a.first <= b.last);
}

void MergeSlowRange(const SlowRange& from, SlowRange& into) {
  if (from.span.first < into.span.first) into.span.first = from.span.first;
  if (!into.span.last.empty() && from.span.EndsAfter(into.span.last)) {
    into.span.last = from.span.last;
  }
  into.rows = std::max(into.rows, from.rows);
  into.skipped += from.skipped;
  into.in_memtables = into.in_memtables || from.in_memtables;
}

}  // namespace

// The reads must have cost nearly as much as the compaction will. However many there are, a deleted
// row causes only a bounded amount of writing.
std::uint64_t SlowRange::Budget() const {
  constexpr std::uint64_t kPerSkip = 256;
  constexpr std::uint64_t kMaxPerRow = 16 << 10;
  return std::min(skipped * kPerSkip, rows * kMaxPerRow);
}

void SlowRanges::Add(SlowRange range) {
  const MutexLock lock(mutex_);
  std::erase_if(ranges_, [&range](const SlowRange& known) {
    if (!SpansTouch(known.span, range.span)) return false;
    MergeSlowRange(known, range);
    return true;
  });
  if (ranges_.size() == kMaxRanges) {
    ranges_.erase(std::ranges::min_element(ranges_, {}, &SlowRange::skipped));
  }
  ranges_.push_back(std::move(range));
}

std::vector<SlowRange> SlowRanges::AgeAndList() {
  constexpr std::uint64_t kDecay = 256;
  const MutexLock lock(mutex_);
  for (SlowRange& range : ranges_) range.skipped -= range.skipped / kDecay;
  std::erase_if(ranges_, [](const SlowRange& range) { return range.skipped < kDecay; });
  return ranges_;
}

// `wanted` runs without the lock, so that no cursor waits for it.
std::optional<SlowRange> SlowRanges::Take(const std::function<bool(const SlowRange&)>& wanted) {
  std::vector<SlowRange> listed = AgeAndList();
  std::ranges::sort(listed, std::greater(), &SlowRange::skipped);
  const auto best = std::ranges::find_if(listed, wanted);
  if (best == listed.end()) return std::nullopt;
  const MutexLock lock(mutex_);
  std::erase_if(ranges_,
                [&](const SlowRange& range) { return SpansTouch(range.span, best->span); });
  return std::move(*best);
}

}  // namespace quorate::storage
