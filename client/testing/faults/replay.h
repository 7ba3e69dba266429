// The argument of --replay: faults of the form KIND:CALL.VARIANT[@OPERATION:KEY], with commas
// between them. The operation and the key are percent-encoded, so a shell needs no quotes.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/testing/faults/fault.h"

namespace quorate::testing::internal {

std::string FormatReplay(const std::vector<Fault>& faults);
std::optional<std::vector<Fault>> ParseReplay(std::string_view text);

}  // namespace quorate::testing::internal
