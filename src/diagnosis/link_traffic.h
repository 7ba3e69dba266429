// TCP's statistics for one direction of a link, second by second.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "src/diagnosis/node_history.h"

namespace quorate::diagnosis {

struct LinkSecond {
  double sent_packets = 0;
  double lost_packets = 0;  // retransmitted, less those that the peer reported as duplicates
  double bytes_per_second = 0;
  double queued_bytes = 0;
  bool interrupted = false;  // the peer was silent
  bool congested = false;    // a transfer was filling a queue in the network, which may overflow
  bool backlogged = false;   // data moved, but had to wait for the link
};

// The last `seconds` of what `node` sent to `peer`, newest first.
std::vector<LinkSecond> TrafficTo(const NodeHistory& node, std::uint64_t peer, std::size_t seconds);

// A direction in which data keeps waiting for the link. The figures are medians.
struct Backlog {
  const NodeHistory* from = nullptr;
  const NodeHistory* to = nullptr;
  double bytes_per_second = 0;
  double queued_bytes = 0;
};

// The current backlog of the link, in either direction.
std::optional<Backlog> BacklogBetween(const NodeHistory& a, const NodeHistory& b);
// "9.6 Mbit/s"
std::string FormatBitRate(double bytes_per_second);

}  // namespace quorate::diagnosis
