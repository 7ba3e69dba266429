// Range arithmetic for scans that continue in a new scan.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "quorate/read.h"

namespace quorate::internal {

// Returns the longest prefix that all possible keys of the range share.
inline std::string_view CommonPrefixOf(const Range& range) {
  const std::string_view first = range.first;
  const std::string_view last = range.last;
  std::size_t bytes = 0;
  if (!last.empty()) {
    bytes = static_cast<std::size_t>(std::ranges::mismatch(first, last).in1 - first.begin());
    if (Range::Prefix(first.substr(0, bytes + 1)).last != last) return first.substr(0, bytes);
    ++bytes;
  }
  return first.substr(0, first.find_first_not_of('\xff', bytes));
}

// Returns ScanOptions::prefix_bytes, or its default.
inline std::size_t PrefixBytesOf(const Range& range, const ScanOptions& options) {
  if (options.separator.empty()) return 0;
  return options.prefix_bytes.value_or(CommonPrefixOf(range).size());
}

// Returns the start of the range that remains after `item`.
inline std::string BoundAfter(const Item& item) {
  return (item.is_prefix ? Range::Prefix(item.key) : Range::Key(item.key)).last;
}

}  // namespace quorate::internal
