// What a node says of itself: to `quorate status`, /status, /readyz and /metrics alike.
#pragma once

#include <string>

#include "client/proto/wire.pb.h"
#include "raft/types.h"

namespace quorate::server {

class EtcdUrls;
class PeerTransport;
class PreferredLeaderPolicy;
class Replica;
class Service;

struct StatusSources {
  const Replica& replica;
  const PeerTransport& transport;
  const Service& service;
  const PreferredLeaderPolicy& preferred_leader;
  const EtcdUrls& etcd_urls;
  raft::Time started{0};
  bool open_to_all = false;
  std::string forwarding_failure{};  // see ForwardingProbe
  std::string stall{};               // ThreadDelays::DescribeStall()
  std::string replication_failure{};  // see ReplicationMonitor
};

// `now` must have been read for this purpose: the age is counted from it.
wire::NodeStatus BuildStatus(const StatusSources& from, raft::Time now);

// One JSON object, with the field names of the message.
std::string ToJson(const wire::NodeStatus& status);

}  // namespace quorate::server
