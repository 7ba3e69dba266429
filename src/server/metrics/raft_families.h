// Metrics of this node's Raft state, the membership and leader placement.
#pragma once

#include "client/proto/wire.pb.h"
#include "src/server/metrics/family_builder.h"
#include "src/server/metrics/metrics.h"
#include "src/server/peer/peer_prober.h"

namespace quorate::server::families {

void AddRaft(Families& all, const Metrics& metrics, const wire::NodeStatus& status);
void AddMembership(Families& all, const Metrics& metrics, const wire::NodeStatus& status,
                   const PeerProber& links);
void AddPlacement(Families& all, const Metrics& metrics, const wire::NodeStatus& status);

}  // namespace quorate::server::families
