// Keeps the ranges of one command from passing over the same deleted keys again and again.
//
// A cursor steps over tombstones that the storage engine has not compacted yet. They differ between
// nodes, so the visit limits cannot count them, and thousands of ranges could each cross them all.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "storage/state/readable_state.h"

namespace quorate::storage {

// Ranges that are known to have no keys. An empty end means no upper bound.
class KnownGaps {
 public:
  // `after_key` says that `first` immediately follows an existing key.
  void Add(std::string_view first, std::string_view end, bool after_key);
  // Returns the end of the gap that contains `key`, or null.
  const std::string* EndOfGapAt(std::string_view key) const;
  // Returns the start of the next gap that a cursor from `key` could enter without first stopping
  // at a key, or an empty view.
  std::string_view NextUnguardedStart(std::string_view key) const;

 private:
  std::map<std::string, std::string, std::less<>> ends_;  // by start; adjacent gaps are merged
  std::set<std::string, std::less<>> unguarded_starts_;
};

// Returns exactly what `state` returns, which must not change meanwhile. For one thread.
class GapSkippingState final : public ReadableState {
 public:
  // Most commands open fewer cursors, and do not pay for remembering gaps.
  static constexpr std::size_t kPlainCursors = 8;

  explicit GapSkippingState(const ReadableState& state) : state_(state) {}

  Result<std::optional<Record>> Get(std::string_view key) const override { return state_.Get(key); }
  Result<std::optional<SharedRecord>> GetShared(std::string_view key,
                                                bool with_value) const override {
    return state_.GetShared(key, with_value);
  }
  Result<std::optional<std::string>> GetRow(std::string_view name) const override {
    return state_.GetRow(name);
  }
  Result<std::unique_ptr<Cursor>> NewCursor(Family family, std::string_view first,
                                            std::string_view last) const override;

 private:
  const ReadableState& state_;
  mutable std::size_t cursors_ = 0;
  mutable std::array<KnownGaps, 2> gaps_;  // by family
};

}  // namespace quorate::storage
