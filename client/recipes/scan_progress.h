// The position of a scan of several pages, and the state to which all its pages belong.
#pragma once

#include <cstdint>
#include <optional>

#include "quorate/read.h"

namespace quorate::internal {

class ScanProgress {
 public:
  ScanProgress(Range range, const ScanOptions& options);

  // These two are the arguments of a scan of what is left. Pages of a count do not show where they
  // end, so its range stays whole.
  const Range& range() const { return range_; }
  ScanOptions options() const;
  Cursor cursor() const { return cursor_; }
  // The number of items so far, or of keys in a count.
  std::uint64_t count() const { return count_; }

  // The rest of the class requires a first page.

  // What the first page said about itself.
  const ReadReply& first() const { return *first_; }
  // The latest state in which range() is known to be as it was at the first page.
  const Token& unchanged_through() const { return unchanged_through_; }
  // Whether the latest page suggests that history can replace the cursor.
  bool has_history() const { return has_history_; }

  // In a later page, range() must be as it was at the first page.
  void Advance(const ScanPage& page);
  // Prepares a new scan of range(). Returns false if several in a row have returned no item.
  bool Reopen();

 private:
  Range range_;
  const ScanOptions options_;
  Cursor cursor_;
  std::uint64_t count_ = 0;
  std::optional<ReadReply> first_;
  Token unchanged_through_;
  bool has_history_ = false;
  int reopened_ = 0;  // since the last item
};

}  // namespace quorate::internal
