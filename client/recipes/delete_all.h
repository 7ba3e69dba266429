// The error of a range that is too large for Client::DeleteAll(), in the words of each interface.
#pragma once

#include <string_view>

#include "quorate/result.h"

namespace quorate::internal {

// If a delete has failed for the size of its range, its error says how to delete it in steps.
// `how` is an instruction, such as "add --step 1000". Any other error is returned as it is.
Error AdviseSteps(Error error, std::string_view how, bool has_idempotency_key);

}  // namespace quorate::internal
