// Tells what an object could have held during an operation that no order explains.
#pragma once

#include <string>
#include <vector>

#include "jepsen/check/linearizability/linearizability.h"

namespace quorate::check {

// Returns a text such as "1, 2 or 3", or an empty one unless the values are few and all are known.
// `operations` are all those of the object, because a shrunk history allows other values.
std::string DescribePossibleValues(const History& history, Stepper& stepper,
                                   const std::vector<Operation>& operations, const Operation& stuck,
                                   const Budget& budget);

}  // namespace quorate::check
