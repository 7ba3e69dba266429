// Converts a Placement to and from its form in a ping.
#pragma once

#include "src/server/peer/placement.h"
#include "src/server/proto/peer.pb.h"

namespace quorate::server {

peer::Placement Encode(const Placement& placement);
// Drops or limits invalid values.
Placement Decode(const peer::Placement& message);

}  // namespace quorate::server
