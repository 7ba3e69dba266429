#include "jepsen/simulator/world/bottleneck.h"

#include <algorithm>
#include <utility>

namespace quorate::whole {
namespace {

// A round of all sockets takes 5 ms. Shorter turns would wake the receivers more often.
constexpr std::int64_t kRoundsPerSecond = 200;

}  // namespace

void Bottleneck::Add(Packet packet) {
  Backlog& backlog = backlogs_[packet.from];
  backlog.packets.push_back(std::move(packet));
}

std::size_t Bottleneck::TurnBytes(std::int64_t bytes_per_second) const {
  if (bytes_per_second == 0) return SIZE_MAX;
  const auto round = static_cast<std::size_t>(bytes_per_second / kRoundsPerSecond);
  return std::max(kSegmentBytes, round / backlogs_.size());
}

SharedVector<Packet> Bottleneck::TakeTurn(std::int64_t bytes_per_second) {
  auto next = backlogs_.upper_bound(last_sender_);
  if (next == backlogs_.end()) next = backlogs_.begin();
  last_sender_ = next->first;
  auto& [packets, taken] = next->second;

  SharedVector<Packet> turn;
  for (std::size_t left = TurnBytes(bytes_per_second); left > 0 && !packets.empty();) {
    const Packet& first = packets.front();
    turn.push_back({first.type, first.from, first.to, first.route, first.data.substr(taken, left)});
    left -= turn.back().data.size();
    taken += turn.back().data.size();
    if (taken < first.data.size()) break;
    packets.pop_front();
    taken = 0;
  }
  if (packets.empty()) backlogs_.erase(next);
  return turn;
}

}  // namespace quorate::whole
