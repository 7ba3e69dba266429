// Generates shell completion from the description of a command line.
#pragma once

#include <string>

#include "src/flags/syntax.h"

namespace quorate {

// Returns the Bash script that completes the subcommands, flags and values of `quorate`.
std::string BashCompletion(Syntax program);

}  // namespace quorate
