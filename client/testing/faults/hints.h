// Each rule looks for one mistake in the calls around a fault. It returns what it has seen,
// followed by advice, or an empty text. A relay cannot tell which thread made a call or why, so the
// advice states what it assumes. It names only remedies that the port has and the call lacks.
// A rule that relates two calls of one client needs a sign of that: their connection or their keys.
#pragma once

#include <string>

#include "client/testing/faults/evidence.h"

namespace quorate::testing::internal {

using HintRule = std::string (*)(Evidence&);

// write_hints.cc
std::string HintAtOverwrite(Evidence& evidence);
std::string HintAtPrematureRead(Evidence& evidence);
std::string HintAtDoubleExecution(Evidence& evidence);
std::string HintAtDoubleCount(Evidence& evidence);
std::string HintAtSelfConflict(Evidence& evidence);
std::string HintAtUnsettledWrite(Evidence& evidence);
std::string HintAtRace(Evidence& evidence);
std::string HintAtMissingFence(Evidence& evidence);
std::string HintAtIgnoredExpiry(Evidence& evidence);

// read_hints.cc
std::string HintAtReadGoingBack(Evidence& evidence);
std::string HintAtMissedWrite(Evidence& evidence);
std::string HintAtTornRead(Evidence& evidence);
std::string HintAtIgnoredReadError(Evidence& evidence);

// watch_hints.cc
std::string HintAtWatchGap(Evidence& evidence);
std::string HintAtIgnoredCompaction(Evidence& evidence);
std::string HintAtAbandonedWatch(Evidence& evidence);
std::string HintAtLaggingCopy(Evidence& evidence);
std::string HintAtBatch(Evidence& evidence);

}  // namespace quorate::testing::internal
