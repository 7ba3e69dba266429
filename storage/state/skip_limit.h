// Counts and limits the deleted rows that cursors step over. Deleted rows stay in the database
// until a compaction, so one step of a cursor may otherwise take any time.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/state/readable_state.h"

namespace quorate::storage {

// Applies to the cursors that this thread opens while it exists. They must not outlive it. Counts
// and stops depend on compactions, so no command's result may depend on them.
class SkipLimit {
 public:
  static constexpr std::size_t kOnlyCount = 0;

  // It replaces the current limit until it is destroyed, and then adds its count to that one.
  explicit SkipLimit(std::size_t max_per_cursor, KeyOrder order = kAscending);
  ~SkipLimit();
  SkipLimit(const SkipLimit&) = delete;
  SkipLimit& operator=(const SkipLimit&) = delete;

  std::uint64_t skipped() const { return skipped_; }
  // Set once a cursor of this family has reached the limit. The cursor reports no error, but from
  // this name on, in the order of this limit, its rows are incomplete and must be ignored.
  const std::optional<std::string>& stop(Family family) const {
    return stops_[static_cast<std::size_t>(family)];
  }
  // Also forgets it. A caller with several cursors calls it after each move, to learn whose it is.
  std::optional<std::string> TakeStop(Family family);

  // For cursors.

  static SkipLimit* Current();  // may be null
  std::size_t max_per_cursor() const { return max_per_cursor_; }
  void Count(std::uint64_t rows) { skipped_ += rows; }
  void StopAt(Family family, std::string_view name);

 private:
  SkipLimit* const outer_;
  const std::size_t max_per_cursor_;
  const KeyOrder order_;
  std::uint64_t skipped_ = 0;
  std::array<std::optional<std::string>, 2> stops_;
};

}  // namespace quorate::storage
