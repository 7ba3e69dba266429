// Linearizability of what clients saw, without help from indices: of all writes and strong reads.
#pragma once

#include <optional>

#include "jepsen/check/check.h"

namespace quorate::check {

// Adds the checker "linearizable". Keys are searched in turn until the first that cannot be
// linearized.
void CheckBlackBox(History& history, const CheckOptions& options, Report& report);

struct SearchResult {
  Verdict verdict = Verdict::kUnknown;
  std::optional<Operation> stuck;  // an operation that no order gets past
};

// Reaches the verdict of CheckBlackBox(), without the cost of shrinking a violation.
SearchResult SearchWithoutExplaining(History& history, const CheckOptions& options);

}  // namespace quorate::check
