#include "client/testing/faults/facts.h"

#include <algorithm>

namespace quorate::testing::internal {

void KeySet::Add(const Range& range) {
  // These two limit the memory of a long run.
  constexpr std::size_t kMaxRanges = 16;
  constexpr std::size_t kMaxBoundBytes = 256;
  if (ranges_.size() == kMaxRanges ||
      std::max(range.first.size(), range.last.size()) > kMaxBoundBytes) {
    return MarkPartial();
  }
  ranges_.push_back(range);
}

KeySet KeySet::Intersection(const KeySet& other) const {
  KeySet common;
  for (const Range& a : ranges_) {
    for (const Range& b : other.ranges_) {
      const std::string& first = std::max(a.first, b.first);
      const bool a_ends_first = b.last.empty() || (!a.last.empty() && a.last < b.last);
      const std::string& last = a_ends_first ? a.last : b.last;
      if (last.empty() || first < last) common.Add({first, last});
    }
  }
  return common;
}

bool KeySet::Avoids(const KeySet& other) const {
  return IsEmpty() || other.IsEmpty() || (!is_partial_ && !other.is_partial_ && !Meets(other));
}

KeySet KeysIn(const Range& range) {
  KeySet keys;
  keys.Add(range);
  return keys;
}

}  // namespace quorate::testing::internal
