#include "src/server/startup/peer_routes.h"

#include <algorithm>

namespace quorate::server {
namespace {

void AddOnce(std::vector<HostPort>& addresses, const HostPort& address) {
  if (std::find(addresses.begin(), addresses.end(), address) == addresses.end()) {
    addresses.push_back(address);
  }
}

}  // namespace

std::vector<HostPort> PeerAddressesOf(raft::NodeId member, const std::string& recorded,
                                      const ServerOptions& options) {
  if (options.peer_routes.contains(member)) return {options.peer_routes.at(member)};
  std::vector<HostPort> addresses;
  if (options.cluster.contains(member)) addresses.push_back(options.cluster.at(member));
  if (const auto logged = ParseHostPort(recorded)) AddOnce(addresses, *logged);
  return addresses;
}

PeerRoutes BuildPeerRoutes(const KnownMembers& members, const ServerOptions& options) {
  PeerRoutes routes;
  for (const raft::Configuration* known : {&members.active, &members.committed}) {
    for (const raft::Member& member : known->members) {
      if (member.id == options.id) continue;
      for (const HostPort& address : PeerAddressesOf(member.id, member.address, options)) {
        AddOnce(routes[member.id], address);
      }
    }
  }
  return routes;
}

}  // namespace quorate::server
