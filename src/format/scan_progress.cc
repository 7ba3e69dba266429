#include "src/format/scan_progress.h"

#include <utility>

#include "client/types/scan_range.h"

namespace quorate {

ScanProgress::ScanProgress(Range range, ScanOptions options)
    : range_(std::move(range)), options_(std::move(options)) {}

ScanOptions ScanProgress::options() const {
  ScanOptions options = options_;
  if (options.limit != 0) options.limit -= count_;
  return options;
}

void ScanProgress::Advance(const ScanPage& page) {
  count_ += options_.count_only ? page.count : page.items.size();
  if (page.items.empty()) return;
  range_.first = internal::BoundAfter(page.items.back());
  resumes_ = 0;
}

bool ScanProgress::Resume() {
  constexpr int kMaxResumes = 3;
  if (!options_.level.as_of || ++resumes_ > kMaxResumes) return false;
  // Pages without items do not show where they end, so the count starts again.
  if (options_.count_only) count_ = 0;
  return true;
}

}  // namespace quorate
