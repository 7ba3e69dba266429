// Estimates the budget that a search needs, after it has run out of time.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "tools/app_test/agenda.h"
#include "tools/app_test/runner.h"

namespace quorate::tools::app_test {

// Returns nullopt if each site has had its mild shapes. Its reuse in a recovery does not count,
// and neither do the library's own calls.
std::optional<std::chrono::minutes> BudgetForMildShapes(const Coverage& coverage,
                                                        const Runner& runner);
// For this many more runs.
std::chrono::minutes BudgetForRuns(std::uint64_t runs, const Runner& runner);

}  // namespace quorate::tools::app_test
