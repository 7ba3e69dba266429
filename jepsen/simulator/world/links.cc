#include "jepsen/simulator/world/links.h"

namespace quorate::whole {

Time Links::Delay(const Route& route) {
  const Link& link = Of(route);
  return link.delay + chance_.Below(link.jitter);
}

Passage Links::Pass(const Route& route, std::size_t bytes) {
  if (route.from == route.to) return Passage::kOpen;
  if (const Passage port = ports_[route.dialled_port]; route.from != 0 && port != Passage::kOpen)
    return port;
  const Link& link = Of(route);
  if (link.max_packet != 0 && bytes > link.max_packet) return Passage::kDropped;
  if (link.passage == Passage::kRejected && route.dialled_port == 0) return Passage::kOpen;
  return chance_.Below(1'000'000) < link.lost_per_million ? Passage::kDropped : link.passage;
}

}  // namespace quorate::whole
