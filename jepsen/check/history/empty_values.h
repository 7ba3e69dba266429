// Porcupine's histories of text record an absent key as "", and others as nil. Only the latter can
// tell an empty value from an absent key.
#pragma once

#include "jepsen/check/history/history.h"

namespace quorate::check {

struct EmptyValueUse {
  bool writes_empty = false;
  bool observes_empty = false;  // in a result or a comparison
  bool observes_nil = false;

  bool shows_difference() const { return writes_empty && observes_nil; }
  // False if the history only uses one of the two to stand for an absent key.
  bool may_matter() const {
    return shows_difference() || (observes_empty && (writes_empty || observes_nil));
  }
};

// Finds nothing unless the model is one of text.
EmptyValueUse FindEmptyValueUse(const History& history);

}  // namespace quorate::check
