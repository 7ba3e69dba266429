// Saves all calls and all output of each failure, of which the report shows only a part.
#pragma once

#include <filesystem>
#include <vector>

#include "tools/app_test/diagnosis.h"

namespace quorate::tools::app_test {

// Writes the files into a new private directory in `parent`, and stores their paths in the
// failures. Returns false if any file is missing.
bool SaveFailures(std::vector<Failure>& failures, const std::filesystem::path& parent);

}  // namespace quorate::tools::app_test
