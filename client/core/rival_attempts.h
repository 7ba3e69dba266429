// The attempts of a read that waits at several nodes.
//
// All other code sees only the call's current attempt. The others are its rivals: they keep their
// slots on their connections, and become the current one when their node answers or fails.
#pragma once

#include <string_view>

#include "client/call/call.h"

namespace quorate::internal {

inline bool HasRivals(const Call& call) {
  return call.route.race != nullptr && !call.route.race->rivals.empty();
}

// Turns an attempt in flight into a rival, and leaves the call unrouted. The call must have a race.
void SetAttemptAside(Call& call);
// Makes the rival on this connection the current attempt, if there is one.
void TurnToAttemptAt(Call& call, const Connection& connection);
// Makes the latest rival the current attempt. The call must have one, and must not be in flight.
void ResumeRival(Call& call);
// Stops waiting for all rivals. The explanation gives them this error.
void AbandonRivals(Call& call, ErrorCode code, std::string_view detail);

}  // namespace quorate::internal
