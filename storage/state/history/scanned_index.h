// Tells the cursors of a scan of the past which versions it reads, so that they load no others.
#pragma once

#include <optional>
#include <utility>

#include "raft/types.h"

namespace quorate::storage {

// Applies to the cursors that this thread uses while it exists. It never affects a result.
class ScannedIndex {
 public:
  explicit ScannedIndex(raft::Index index) : outer_(std::exchange(current_, index)) {}
  ~ScannedIndex() { current_ = outer_; }
  ScannedIndex(const ScannedIndex&) = delete;
  ScannedIndex& operator=(const ScannedIndex&) = delete;

  // `replaced_at` is nullopt for a current record. Outside of such a scan, all versions are needed.
  static bool Needs(raft::Index mod_index, std::optional<raft::Index> replaced_at) {
    return !current_ || (mod_index <= *current_ && (!replaced_at || *replaced_at > *current_));
  }

 private:
  static inline thread_local std::optional<raft::Index> current_;
  const std::optional<raft::Index> outer_;
};

}  // namespace quorate::storage
