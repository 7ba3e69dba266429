// Ends a Snapshot call, and records it as a backup if the client appears to have received it.
//
// etcd's protocol has no acknowledgement. A client waits for the end of the stream, however, and
// disconnects if it cannot store the data. The stream therefore stays open for a moment after its
// last byte, and counts only if the client is still there.
#pragma once

#include "quorate/status.h"
#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api {

// Call this when all messages are queued. The call succeeds even if it cannot be recorded.
void EndAsBackup(ExchangePtr exchange, const SnapshotTaken& snapshot);

}  // namespace quorate::etcd_api
