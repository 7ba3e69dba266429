// The layout of --help. CLI11's own layout differs between its versions, and the reference pages
// are generated from this one.
#pragma once

#include <vector>

#include "src/flags/syntax.h"

namespace quorate {

// Call this before adding subcommands, which inherit the layout.
void UseHelpLayout(CLI::App& app);

// The options of a command or an option group. Newer versions of CLI11 also return those of the
// parent command from get_options().
std::vector<const CLI::Option*> OwnOptions(const CLI::App& app);

}  // namespace quorate
