// Metrics of the memory budget.
#pragma once

#include "src/server/metrics/family_builder.h"
#include "src/server/metrics/metrics.h"

namespace quorate::server::families {

void AddMemory(Families& all, const Metrics& metrics);

}  // namespace quorate::server::families
