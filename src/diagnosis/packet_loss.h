// Measures packet loss by TCP's retransmissions, which do not depend on a link's length.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "src/diagnosis/node_history.h"

namespace quorate::diagnosis {

struct PacketLoss {
  double lost = 0;
  double sent = 0;
  std::size_t seconds = 0;  // the period that was examined
};

// By the IDs of a link's ends, the lower one first. Both directions count.
using PacketLosses = std::map<std::pair<std::uint64_t, std::uint64_t>, PacketLoss>;

// The links with significant and recent loss. Retransmissions that an outage or the cluster's own
// load explains do not count.
PacketLosses MeasurePacketLosses(const Histories& nodes);

}  // namespace quorate::diagnosis
