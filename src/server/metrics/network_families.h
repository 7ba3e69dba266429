// Metrics of the connections to clients and peers.
#pragma once

#include "client/proto/wire.pb.h"
#include "src/server/metrics/family_builder.h"
#include "src/server/metrics/metrics.h"
#include "src/server/peer/peer_prober.h"

namespace quorate::server::families {

void AddNetwork(Families& all, const Metrics& metrics, const wire::NodeStatus& status,
                const PeerQueues& peer_queues);
void AddLinks(Families& all, const PeerProber& links);

}  // namespace quorate::server::families
