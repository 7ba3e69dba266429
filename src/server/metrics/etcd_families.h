// The metrics of the etcd port's own page, with etcd's names, labels and types. A series of etcd
// that has no true equivalent is omitted.
#pragma once

#include "src/server/metrics/family_builder.h"
#include "src/server/metrics/metrics.h"
#include "src/server/peer/peer_prober.h"

namespace quorate::server::families {

void AddEtcdServer(Families& all, const Metrics& metrics, const wire::NodeStatus& status);
void AddEtcdPeers(Families& all, const wire::NodeStatus& status, const PeerProber& links);
void AddEtcdTraffic(Families& all, const etcd_api::CallCounters& calls);
void AddGrpcCalls(Families& all, const etcd_api::CallCounters& calls);

}  // namespace quorate::server::families
