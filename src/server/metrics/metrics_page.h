// The /metrics pages.
#pragma once

#include <string>

#include "client/proto/wire.pb.h"
#include "src/server/metrics/metrics.h"
#include "src/server/peer/peer_prober.h"

namespace quorate::server {

// Renders /metrics in the Prometheus text format. The arguments after `metrics` describe the node's
// current state.
std::string FormatMetrics(const Metrics& metrics, const wire::NodeStatus& status,
                          const PeerQueues& peer_queues, const PeerProber& links = {});
// The part of that page which needs no event loop.
std::string FormatStallMetrics(const ThreadDelays& threads);
// Renders the page of the etcd port, under etcd's names.
std::string FormatEtcdMetrics(const Metrics& metrics, const wire::NodeStatus& status,
                              const PeerProber& links);

}  // namespace quorate::server
