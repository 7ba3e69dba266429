// Finds the feature version that a command needs, from its operation and its fields.
#pragma once

#include "client/proto/wire.pb.h"
#include "src/server/protocol/operations.h"

namespace quorate::server {

// Returns the newest feature that the command uses. A guard key needs no version, because all
// members ignore it until its feature is active.
RequiredFeature RequiredFeatureOf(const wire::Command& command);

}  // namespace quorate::server
