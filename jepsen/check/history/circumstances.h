// Describes where, how and under which faults a call ran.
#pragma once

#include <string>

#include "jepsen/check/history/history.h"

namespace quorate::check {

// For example, "answered by node 2, level session, min_index 7, during pause-one of node 3".
std::string Circumstances(const History& history, const Operation& op);

}  // namespace quorate::check
