// Finds the parts of a history that its model has no use for.
#pragma once

#include <vector>

#include "jepsen/check/history/history.h"

namespace quorate::check {

// Returns the caveats for a history that the search can check.
std::vector<Caveat> FindUncheckedEvidence(const History& history);

}  // namespace quorate::check
