// Splits a read that crosses many deleted rows into short attempts. A cursor fails once it has
// stepped over too many, and the next attempt leaps over those. The read needs no logic to resume.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "storage/state/readable_state.h"
#include "storage/state/skip_limit.h"

namespace quorate::storage {

// One attempt, on one thread. All attempts of a read must see the same state.
class ResumableState final : public ReadableState {
 public:
  // Maps the start of a span without live rows to its end.
  using Leaps = std::map<std::string, std::string, std::less<>>;
  struct Progress {
    std::array<Leaps, 2> leaps;  // by family
    bool paused = false;         // the attempt's result is incomplete, and another must follow
  };

  ResumableState(const ReadableState& state, std::size_t max_skips_per_cursor, Progress& progress)
      : state_(state), limit_(max_skips_per_cursor), progress_(progress) {
    progress_.paused = false;
  }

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
  const ReadableState& Uncounted() const override { return state_.Uncounted(); }

 private:
  const ReadableState& state_;
  mutable SkipLimit limit_;
  Progress& progress_;
};

}  // namespace quorate::storage
