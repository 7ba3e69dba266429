// Computes the addresses at which this node dials the other members.
#pragma once

#include "src/server/config/options.h"
#include "src/server/peer/peer_transport.h"

namespace quorate::server {

// A --peer-route entry overrides all other addresses. Otherwise the --cluster address comes first,
// because it covers machines that moved while the cluster was down. The address in the log,
// `recorded`, comes second and covers `quorate member move`.
std::vector<HostPort> PeerAddressesOf(raft::NodeId member, const std::string& recorded,
                                      const ServerOptions& options);
// Returns routes to every other member of the active or the committed configuration.
PeerRoutes BuildPeerRoutes(const KnownMembers& members, const ServerOptions& options);

}  // namespace quorate::server
