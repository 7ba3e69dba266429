// Decodes the cause of an error.
#pragma once

#include "client/proto/wire.pb.h"
#include "quorate/result.h"

namespace quorate::internal {

// Nodes before 0.7.0 send no cause. For the causes on which the gateways and `quorate doctor` act,
// this function then searches the message. No other code may do that.
ErrorCause DecodeCause(const wire::Error& error);
// Nodes before 0.8.0 do not set `because` during a lockout, so only their fixed message shows it.
bool IsOlderLockout(const wire::Error& error);

}  // namespace quorate::internal
