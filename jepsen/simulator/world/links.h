// The faults of the links between machines.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

#include "jepsen/simulator/world/machine.h"

namespace quorate::whole {

// The direction in which one end of a connection sends.
struct Route {
  MachineId from = 0;
  MachineId to = 0;
  std::uint16_t dialled_port = 0;  // 0 at the end that accepted the connection
};

enum class Passage : std::uint8_t { kOpen, kDropped, kRejected };

// One direction between two machines.
struct Link {
  Passage passage = Passage::kOpen;  // kRejected applies only to connections that the sender opened
  Time delay{0};
  Time jitter{0};
  std::uint64_t lost_per_million = 0;
  std::int64_t bytes_per_second = 0;  // 0 for no limit
  std::size_t max_packet = 0;         // Longer packets are dropped. 0 for no limit
  std::uint64_t carried_bytes = 0;    // through its Bottleneck
};

class Links {
 public:
  explicit Links(Chance chance) : chance_(chance) {}

  void Set(MachineId from, MachineId to, const Link& link) { links_[{from, to}] = link; }
  Link& Of(const Route& route) { return links_[{route.from, route.to}]; }
  // Applies to connections from other nodes.
  void SetPort(std::uint16_t port, Passage passage) { ports_[port] = passage; }

  // Returns the additional delay of a packet that is sent now.
  Time Delay(const Route& route);
  // Decides the fate of a packet that would arrive now.
  Passage Pass(const Route& route, std::size_t bytes);

 private:
  Chance chance_;
  SharedMap<std::pair<MachineId, MachineId>, Link> links_;
  SharedMap<std::uint16_t, Passage> ports_;
};

}  // namespace quorate::whole
