// Finds the feature version that a command needs, from its operation and its fields.
#pragma once

#include <cstdint>

#include "client/proto/wire.pb.h"

namespace quorate::server {

// The feature version that every member needs before a command may enter the log. The state machine
// of the previous release would ignore unknown fields and diverge.
struct RequiredFeature {
  std::uint32_t version = 0;  // 0 if raft::kMinFeatureVersion will do
  const char* name = "";      // for error messages, such as "a key TTL"
};

// Returns the newest feature that the command uses.
RequiredFeature RequiredFeatureOf(const wire::Command& command);

}  // namespace quorate::server
