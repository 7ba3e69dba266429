// The text that lists a program's calls and explains their faults.
#pragma once

#include <string>
#include <vector>

#include "client/testing/faults/injector.h"

namespace quorate::testing::internal {

// Such as "put seat/2 'first'".
std::string Describe(const CallText& text);

// The calls that are worth reading: all of a short run, and otherwise those around the faults and
// the last ones. Steps of locks and sessions are left out. A null entry marks omitted calls.
std::vector<const CallRecord*> SelectCalls(const RunRecord& run);

// One line for each of those calls, and an explanation for each kind of fault.
std::string FormatRun(const RunRecord& run);

}  // namespace quorate::testing::internal
