// The history of another system leaves some things open: the initial value of its registers, the
// meaning of a read of nil or of a failed cas, and the order of events whose times go back.
#pragma once

#include "jepsen/check/check.h"

namespace quorate::check {

// Repeats the search with each other plausible reading, and adds a caveat for those that may change
// the verdict. Call it when the report holds the result of the search.
void NoteOtherReadings(History& history, const CheckOptions& options, Report& report);

}  // namespace quorate::check
