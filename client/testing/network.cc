#include "client/testing/network.h"

#include <algorithm>

#include "client/testing/relay/http_relay.h"
#include "client/testing/relay/native_relay.h"
#include "client/testing/relay/rest_calls.h"

namespace quorate::testing::internal {

// A node's two ports share the number of their endpoint, because they are one node.
Network::Network(const std::deque<NodeProcess>& nodes, const FixedPorts& first_ports) {
  Options direct{.endpoints = {}, .name = "quorate-relay", .timeout = std::chrono::seconds(1)};
  direct.session_guarantees = false;
  for (const NodeProcess& node : nodes) {
    const auto number = static_cast<int>(node.id());
    const FixedPorts ports = node.id() == 1 ? first_ports : FixedPorts();
    native_.try_emplace(
        node.id(), node.endpoint(),
        [this, number](Link& link) { RelayNative(link, *injector_, number); }, ports.native);
    http_.try_emplace(node.id(), node.http_address(), ServeHttp(number, nodes.size() == 1 ? 1 : 0),
                      ports.http);
    direct.endpoints.push_back(node.endpoint());
    direct.routes[endpoint(node.id())] = node.endpoint();
    for (const NodeProcess& from : nodes) {
      if (from.id() == node.id()) continue;
      const Direction* const forward = &directions_[{from.id(), node.id()}];
      const Direction* const backward = &directions_[{node.id(), from.id()}];
      peers_.try_emplace(
          {from.id(), node.id()}, node.peer_address(),
          [forward, backward](Link& link) { RelayPeerLink(link, *forward, *backward); });
    }
  }
  injector_ = std::make_unique<Injector>(direct);
}

Relay::Serve Network::ServeHttp(int endpoint, int imitated_node) {
  return [this, endpoint, imitated_node](Link& link) {
    RelayHttp(link, "", [&](HttpExchange& exchange) {
      exchange.imitated_node = imitated_node;
      RelayRestCall(exchange, *injector_, endpoint);
    });
  };
}

std::string Network::ImitateHttpNodes() {
  constexpr int kEndpointOffset = 20;  // above the endpoints of nodes and of the etcd port
  std::string addresses = http_address(1);
  for (const int node : {2, 3}) {
    Relay& relay =
        imitated_http_.emplace_back(http_.at(1).target(), ServeHttp(kEndpointOffset + node, node));
    relay.Open();
    addresses += "," + relay.address();
  }
  return addresses;
}

std::vector<std::string> Network::VariablesOf(std::uint64_t node) const {
  std::string routes;
  for (const auto& [ends, relay] : peers_) {
    if (ends.first != node) continue;
    routes += (routes.empty() ? "" : ",") + std::to_string(ends.second) + "=" + relay.address();
  }
  std::vector<std::string> variables = {"QUORATE_ADVERTISE_CLIENT_ADDR=" + endpoint(node),
                                        "QUORATE_ADVERTISE_HTTP_ADDR=" + http_address(node)};
  if (!routes.empty()) variables.push_back("QUORATE_PEER_ROUTE=" + routes);
  return variables;
}

void Network::OpenPeerLinksTo(std::uint64_t node) {
  for (auto& [ends, relay] : peers_) {
    if (ends.second == node) relay.Open();
  }
}

void Network::OpenClientPorts(std::uint64_t node) {
  native_.at(node).Open();
  http_.at(node).Open();
}

void Network::Close(std::uint64_t node) {
  native_.at(node).Close();
  http_.at(node).Close();
  for (auto& [ends, relay] : peers_) {
    if (ends.second == node) relay.Close();
  }
}

void Network::Partition(const std::vector<std::uint64_t>& side) {
  const auto is_inside = [&side](std::uint64_t node) { return std::ranges::count(side, node) > 0; };
  for (auto& [ends, direction] : directions_) {
    if (is_inside(ends.first) != is_inside(ends.second)) direction.held = true;
  }
}

void Network::Lag(std::uint64_t node, std::chrono::milliseconds delay) {
  for (auto& [ends, direction] : directions_) {
    if (ends.second == node) direction.delay = delay;
  }
}

void Network::Heal() {
  for (auto& [ends, direction] : directions_) {
    direction.held = false;
    direction.delay = std::chrono::milliseconds(0);
  }
  injector_->SetLoseNextReply(false);
}

}  // namespace quorate::testing::internal
