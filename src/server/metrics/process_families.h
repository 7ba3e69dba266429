// Metrics of the process: CPU time, memory, file descriptors and threads.
#pragma once

#include "src/server/metrics/family_builder.h"
#include "src/server/metrics/metrics.h"

namespace quorate::server::families {

void AddProcess(Families& all, const Metrics& metrics);
void AddThreads(Families& all, const ThreadDelays& threads);

}  // namespace quorate::server::families
