#include "client/recipes/scan_progress.h"

#include <utility>

#include "client/common/invariant.h"
#include "client/types/scan_range.h"

namespace quorate::internal {

// A listing must stay at its level when it continues in a narrower range.
ScanProgress::ScanProgress(Range range, const ScanOptions& options)
    : range_(std::move(range)),
      options_(ScanOptions(options).SinglePage(false).PrefixBytes(PrefixBytesOf(range_, options))) {
}

ScanOptions ScanProgress::options() const {
  ScanOptions options = options_;
  if (options.limit != 0) options.limit -= count_;
  return options;
}

void ScanProgress::Advance(const ScanPage& page) {
  if (!first_) first_ = page;
  unchanged_through_ = page.position();
  cursor_ = page.next;
  count_ += options_.count_only ? page.count : page.items.size();
  has_history_ = options_.level.as_of || (!page.items.empty() && page.items.back().version != 0);
  if (page.items.empty()) return;
  if (options_.descending) {
    range_.last = page.items.back().key;
  } else {
    range_.first = BoundAfter(page.items.back());
  }
  reopened_ = 0;
}

bool ScanProgress::Reopen() {
  constexpr int kMaxReopened = 3;
  QUORATE_CLIENT_ASSERT(first_.has_value(),
                        "only a scan with a first page has a state to continue in");
  if (options_.count_only) count_ = 0;
  return ++reopened_ <= kMaxReopened;
}

}  // namespace quorate::internal
