// Converts users and roles between the public types and their wire messages.
#pragma once

#include "client/proto/wire.pb.h"
#include "quorate/access.h"

namespace quorate::internal {

// Hashes each User::secret, which takes about 50 ms.
wire::ChangeAccess ToWire(const AccessChange& change);
// Sets User::bcrypt_hash if the message has one. Stored users do, but replies never.
Access FromWire(const wire::Access& access);

}  // namespace quorate::internal
