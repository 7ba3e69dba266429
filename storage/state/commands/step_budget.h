// The limits of a command that deletes keys in steps, and leaves the rest to a later command.
#pragma once

#include <algorithm>
#include <cstddef>
#include <limits>

#include "storage/state/commands/features.h"
#include "storage/state/work.h"

namespace quorate::storage {

class StepBudget {
 public:
  StepBudget(Features features, const WorkLimits& limits)
      : keys_(limits.step_keys),
        bytes_(features.Has(feature::kBoundedWork) ? limits.step_bytes
                                                   : std::numeric_limits<std::size_t>::max()) {}

  std::size_t keys_left() const { return keys_; }
  // The record that reaches the limit is still processed, so every step makes progress.
  bool has_bytes_left() const { return bytes_ > 0; }

  void LimitBytes(std::size_t bytes) { bytes_ = std::min(bytes_, bytes); }
  void SpendKeys(std::size_t keys) { keys_ -= std::min(keys_, keys); }
  // `bytes` is the size of a key and its value.
  void SpendBytes(std::size_t bytes) { bytes_ -= std::min(bytes_, bytes); }

 private:
  std::size_t keys_;
  std::size_t bytes_;
};

}  // namespace quorate::storage
