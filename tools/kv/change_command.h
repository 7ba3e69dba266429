// Runs the shell command of `quorate watch --exec`.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "tools/common/interrupt.h"

namespace quorate::tools {

// Runs `command` with `input` on its stdin. Returns its exit status, or nothing if it could not be
// started. On an interrupt, the command and its descendants get the same signal, and SIGKILL if
// they still run a second later. Call this from the main thread.
std::optional<int> RunChangeCommand(const std::string& command, std::string_view input,
                                    Interrupt& interrupt);

}  // namespace quorate::tools
