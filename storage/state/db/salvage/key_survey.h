// Collects, in any order, the keys that may exist in a range and the parts of it that are
// unreadable. The range shrinks from its end, so that the result fits into one page.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/key_set.h"

namespace quorate::storage {

// Not thread-safe.
class KeySurvey {
 public:
  explicit KeySurvey(KeySet::Span range) : range_(std::move(range)) {}

  const std::string& first() const { return range_.first; }
  // Whether the key is below the current end.
  bool Reaches(std::string_view key) const { return next_ ? key < *next_ : range_.EndsAfter(key); }
  // Leaves the keys from this one on to the next page.
  void EndAt(std::string_view key);

  void Add(std::string_view key);
  // The span must have an upper bound, and must not start before first().
  void Lose(KeySet::Span span);

  // May include keys that it no longer reaches.
  const std::set<std::string>& keys() const { return keys_; }
  std::vector<KeySet::Span> lost() const;
  // Set if the range has shrunk.
  const std::optional<std::string>& next() const { return next_; }

 private:
  const KeySet::Span range_;
  std::optional<std::string> next_;
  std::set<std::string> keys_;
  std::vector<KeySet::Span> lost_;  // sorted and disjoint
};

}  // namespace quorate::storage
