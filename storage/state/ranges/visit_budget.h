// The fixed limits on the records that one command visits, which bound its time and memory.
#pragma once

#include <cstddef>
#include <cstdint>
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
  // `paid` is the part of the fixed limits that an allowance covers.
  VisitBudget(const WorkLimits& fixed, const WorkLimits& paid)
      : max_keys_(paid.visited_keys),
        max_bytes_(fixed.visited_bytes),
        max_priced_bytes_(paid.visited_bytes) {}

  // While this is false, bytes count only towards the fixed limit.
  void set_prices_bytes(bool prices) { prices_bytes_ = prices; }
  // From now on, the bytes of named keys do not count towards the fixed limit.
  void ExemptNamedKeys() { exempts_named_keys_ = true; }
  // While this is true, the values of stored records do not count towards the fixed limit.
  void set_exempts_values(bool exempts) { exempts_values_ = exempts; }

  // Announces the value of the stored record that is counted next.
  void NoteValue(std::size_t bytes) {
    if (exempts_values_) max_bytes_ += bytes;
  }
  // Counts a key, whether it is used, skipped or absent. Returns false if a limit is exceeded.
  bool Spend(std::size_t bytes) {
    ++keys_;
    return SpendBytes(bytes);
  }
  // Like Spend(), for a key that a comparison or an operation names.
  bool SpendOnNamedKey(std::size_t bytes) {
    if (exempts_named_keys_) max_bytes_ += bytes;
    return Spend(bytes);
  }
  // Counts more bytes for a key that was counted before.
  bool SpendBytes(std::size_t bytes) {
    Add(bytes, bytes_);
    return within_limits();
  }
  // Counts outdated rows: stale rows of a lease, and versions that a read of the past passes. The
  // same limits apply to them separately, so they do not displace keys.
  bool SpendOutdated(std::size_t rows, std::size_t bytes) {
    outdated_rows_ += rows;
    Add(bytes, outdated_bytes_);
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
  std::size_t bytes() const { return bytes_.all; }
  std::size_t priced_bytes() const { return bytes_.priced; }
  bool too_many_outdated() const {
    return outdated_rows_ > max_keys_ || !Fits(outdated_bytes_) ||
           (outdated_beyond_keys_ && outdated_rows_ > keys_ + *outdated_beyond_keys_);
  }

 private:
  struct ByteCount {
    std::size_t all = 0;
    std::size_t priced = 0;
  };

  void Add(std::size_t bytes, ByteCount& count) const {
    count.all += bytes;
    if (prices_bytes_) count.priced += bytes;
  }
  bool Fits(const ByteCount& count) const {
    return count.all <= max_bytes_ && count.priced <= max_priced_bytes_;
  }
  bool within_limits() const { return keys_ <= max_keys_ && Fits(bytes_) && !too_many_outdated(); }

  std::size_t max_keys_ = wire::kMaxVisitedKeys;
  std::size_t max_bytes_ = wire::kMaxVisitedBytes;
  std::size_t max_priced_bytes_ = SIZE_MAX;
  bool prices_bytes_ = true;
  bool exempts_named_keys_ = false;
  bool exempts_values_ = false;
  std::optional<std::size_t> outdated_beyond_keys_;
  std::size_t keys_ = 0;
  ByteCount bytes_;
  std::size_t outdated_rows_ = 0;
  ByteCount outdated_bytes_;
};

}  // namespace quorate::storage
