// The history of another system does not state the initial value of its registers.
#pragma once

#include "jepsen/check/check.h"

namespace quorate::check {

// Repeats the search with other plausible initial values, and adds a note if one changes the
// verdict. Call it when the report holds the result of the search.
void NoteAssumedInitialValue(History& history, const CheckOptions& options, Report& report);

}  // namespace quorate::check
