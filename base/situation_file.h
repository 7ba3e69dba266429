// Keeps the counters of base/situation.h in a file that a test has prepared. The file is mapped, so
// counting makes no system call, and the counts survive SIGKILL. Processes may share one file.
#pragma once

namespace quorate {

// Starts counting if $QUORATE_SITUATIONS names such a file. Call this before any thread starts.
void CountSituationsIfRequested();

}  // namespace quorate
