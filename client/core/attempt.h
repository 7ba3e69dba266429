// Prepares a call's request for the node that the router has chosen.
#pragma once

#include <chrono>

#include "client/call/call.h"
#include "client/common/validation.h"
#include "client/net/node_table.h"
#include "client/types/errors.h"

namespace quorate::internal {

// Rejects the attempt if the connected node is bootstrapping, or has too many bytes in flight.
Validation<ErrorPtr> ValidateDestination(const Call& call, const Node& node);
std::chrono::milliseconds TimeoutForNode(const Call& call, const Node& node, TimePoint now);
// Records a new attempt, and updates the parts of the request that differ between attempts.
void PrepareAttempt(Call& call, const Node& node, TimePoint now);

}  // namespace quorate::internal
