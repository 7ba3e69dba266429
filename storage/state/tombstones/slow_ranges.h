// Collects the ranges in which cursors find mostly deleted rows, for the reclaimer to compact.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/key_set.h"
#include "client/common/mutex.h"

namespace quorate::storage {

struct SlowRange {
  // A read that passes fewer deleted rows is not reported.
  static constexpr std::uint64_t kMinRows = 1024;

  KeySet::Span span;
  std::uint64_t rows = 0;     // the most deleted rows that one read has passed
  std::uint64_t skipped = 0;  // the sum over recent reads
  bool in_memtables = false;  // some of the deletions need a flush

  // How much a compaction of the range may rewrite, as a weight (EntryWeight).
  std::uint64_t Budget() const;
};

// Serves one family. Thread-safe.
class SlowRanges {
 public:
  static constexpr std::size_t kMaxRanges = 32;

  // Merges the range with those that it touches. It may displace the one with the fewest skips.
  void Add(SlowRange range);
  // Removes and returns the range with the most skips among those that are `wanted`. Each call also
  // discounts the earlier reads a little.
  std::optional<SlowRange> Take(const std::function<bool(const SlowRange&)>& wanted);

 private:
  std::vector<SlowRange> AgeAndList();

  Mutex mutex_;
  std::vector<SlowRange> ranges_ QUORATE_GUARDED_BY(mutex_);
};

}  // namespace quorate::storage
