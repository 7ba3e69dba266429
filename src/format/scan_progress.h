// The position of a scan whose pages are passed on as they arrive.
#pragma once

#include <cstdint>

#include "quorate/client.h"

namespace quorate {

// A scan as of an index uses it to continue on another node after its cursor is lost.
class ScanProgress {
 public:
  // A listing must set ScanOptions::prefix_bytes, because its range narrows.
  ScanProgress(Range range, ScanOptions options);

  // These two are the arguments of the next Scan() or ScanNext().
  const Range& range() const { return range_; }
  ScanOptions options() const;
  // The number of keys so far.
  std::uint64_t count() const { return count_; }

  void Advance(const ScanPage& page);
  // Call this when ScanNext() fails. Returns true if a new Scan() can continue in the same state.
  bool Resume();

 private:
  Range range_;  // the part that is left
  ScanOptions options_;
  std::uint64_t count_ = 0;
  int resumes_ = 0;  // since the last item
};

}  // namespace quorate
