// The direction of a scan, so that one piece of code serves both.
//
// A *bound* lies between two keys, and is written like a side of the range [first, last). An
// ascending scan has the start `first` and the end `last`. A descending one has the start `last`
// and the end `first`. In both directions, an empty start or end excludes no key.
#pragma once

#include <string>
#include <string_view>

namespace quorate::storage {

struct KeyOrder {
  struct Range {
    std::string_view first;
    std::string_view last;
  };

  bool descending = false;

  bool Precedes(std::string_view a, std::string_view b) const { return descending ? b < a : a < b; }

  std::string_view StartOf(Range range) const { return descending ? range.last : range.first; }
  std::string_view EndOf(Range range) const { return descending ? range.first : range.last; }
  Range Between(std::string_view start, std::string_view end) const {
    return descending ? Range{end, start} : Range{start, end};
  }

  bool IsAfterStart(std::string_view key, std::string_view start) const {
    return descending ? start.empty() || key < start : key >= start;
  }
  bool IsBeforeEnd(std::string_view key, std::string_view end) const {
    return Reversed().IsAfterStart(key, end);
  }

  // The bounds next to a key. After() is empty if no key can follow.
  std::string Before(std::string_view key) const {
    return descending ? std::string(key) + '\0' : std::string(key);
  }
  std::string After(std::string_view key) const { return Reversed().Before(key); }

  KeyOrder Reversed() const { return {!descending}; }
};

inline constexpr KeyOrder kAscending{.descending = false};
inline constexpr KeyOrder kDescending{.descending = true};

}  // namespace quorate::storage
