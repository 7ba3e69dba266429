// The fixed limits on the records that one command visits, which bound its time and memory.
#pragma once

#include <cstddef>
#include <optional>

#include "client/proto/limits.h"
#include "storage/state/ranges/refusal.h"
#include "storage/state/work.h"

namespace quorate::storage {

class VisitBudget {
 public:
  VisitBudget() = default;
  explicit VisitBudget(const WorkLimits& limits)
      : max_keys_(limits.visited_keys), max_bytes_(limits.visited_bytes) {}

  // Counts a key, whether it is used, skipped or absent. Returns false if a limit is exceeded.
  bool Spend(std::size_t bytes) {
    ++keys_;
    return SpendBytes(bytes);
  }
  // Counts more bytes for a key that was counted before.
  bool SpendBytes(std::size_t bytes) {
    bytes_ += bytes;
    return within_limits();
  }
  // Counts outdated rows: stale rows of a lease, and versions that a read of the past passes. The
  // same limits apply to them separately, so they do not displace keys.
  bool SpendOutdated(std::size_t rows, std::size_t bytes) {
    outdated_rows_ += rows;
    outdated_bytes_ += bytes;
    return within_limits();
  }
  // Lowers the limit on outdated rows to `rows` plus one for each key. A step that stops there and
  // is repeated visits its keys again, which then at most doubles the work.
  void LimitOutdatedRows(std::size_t rows) { outdated_beyond_keys_ = rows; }
  Checked<> Check() const {
    if (within_limits()) return {};
    return Refuse(Outcome::kTooMuchVisited);
  }

  std::size_t keys() const { return keys_; }
  std::size_t bytes() const { return bytes_; }
  bool too_many_outdated() const {
    return outdated_rows_ > max_keys_ || outdated_bytes_ > max_bytes_ ||
           (outdated_beyond_keys_ && outdated_rows_ > keys_ + *outdated_beyond_keys_);
  }

 private:
  bool within_limits() const {
    return keys_ <= max_keys_ && bytes_ <= max_bytes_ && !too_many_outdated();
  }

  std::size_t max_keys_ = wire::kMaxVisitedKeys;
  std::size_t max_bytes_ = wire::kMaxVisitedBytes;
  std::optional<std::size_t> outdated_beyond_keys_;
  std::size_t keys_ = 0;
  std::size_t bytes_ = 0;
  std::size_t outdated_rows_ = 0;
  std::size_t outdated_bytes_ = 0;
};

}  // namespace quorate::storage
