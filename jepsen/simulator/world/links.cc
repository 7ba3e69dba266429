#include "jepsen/simulator/world/links.h"

#include <algorithm>

namespace quorate::whole {

Time Links::Delay(const Route& route, std::size_t bytes, Time now) {
  Link& link = links_[{route.from, route.to}];
  link.busy_until = std::max(link.busy_until, now);
  if (link.bytes_per_second != 0)
    link.busy_until += Time(1s) * static_cast<std::int64_t>(bytes) / link.bytes_per_second;
  return link.busy_until - now + link.delay + chance_.Below(link.jitter);
}

Passage Links::Pass(const Route& route) {
  if (route.from == route.to) return Passage::kOpen;
  if (const Passage port = ports_[route.dialled_port]; route.from != 0 && port != Passage::kOpen)
    return port;
  const Link& link = links_[{route.from, route.to}];
  if (link.passage == Passage::kRejected && route.dialled_port == 0) return Passage::kOpen;
  return chance_.Below(1'000'000) < link.lost_per_million ? Passage::kDropped : link.passage;
}

}  // namespace quorate::whole
