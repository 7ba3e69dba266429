// The relays of a test cluster: one before each node's client and HTTP ports, and one for each
// link between two nodes.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/testing/faults/injector.h"
#include "client/testing/process/node_process.h"
#include "client/testing/relay/peer_link.h"
#include "client/testing/relay/relay.h"

namespace quorate::testing::internal {

// The ports of the first node's relays on 127.0.0.1, or 0 for any.
struct FixedPorts {
  std::uint16_t native = 0;
  std::uint16_t http = 0;
};

// Node IDs must be those of the nodes that it was made for.
class Network {
 public:
  Network(const std::deque<NodeProcess>& nodes, const FixedPorts& first_ports);
  ~Network() { injector_->Stop(); }
  Network(const Network&) = delete;
  Network& operator=(const Network&) = delete;

  Injector& injector() { return *injector_; }
  const std::string& endpoint(std::uint64_t node) const { return native_.at(node).address(); }
  const std::string& http_address(std::uint64_t node) const { return http_.at(node).address(); }
  // Opens two more relays before the first node's HTTP port, which imitate other nodes. Returns all
  // three addresses, with commas between them.
  std::string ImitateHttpNodes();
  // The variables that make a node use the relays. Flags override them.
  std::vector<std::string> VariablesOf(std::uint64_t node) const;

  // While a node is not running, its addresses refuse connections as its own would.
  void OpenPeerLinksTo(std::uint64_t node);
  void OpenClientPorts(std::uint64_t node);
  void Close(std::uint64_t node);

  void Partition(const std::vector<std::uint64_t>& side);
  void Lag(std::uint64_t node, std::chrono::milliseconds delay);
  void Heal();

 private:
  using Ends = std::pair<std::uint64_t, std::uint64_t>;  // from, to

  Relay::Serve ServeHttp(int endpoint, int imitated_node);

  // The relays use these two, and so are destroyed first.
  std::unique_ptr<Injector> injector_;
  std::map<Ends, Direction> directions_;
  std::map<Ends, Relay> peers_;
  std::map<std::uint64_t, Relay> native_;
  std::map<std::uint64_t, Relay> http_;
  std::deque<Relay> imitated_http_;
};

}  // namespace quorate::testing::internal
