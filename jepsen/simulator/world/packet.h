// What travels between sockets.
#pragma once

#include <cstddef>
#include <cstdint>

#include "jepsen/simulator/world/descriptors.h"

namespace quorate::whole {

inline constexpr std::size_t kSegmentBytes = 1448;  // the payload of TCP on Ethernet

// A data packet may stand for many segments.
struct Packet {
  enum class Type : std::uint8_t {
    kSyn,
    kSynAck,
    kData,
    kAck,
    kFin,
    kReset,
    kRetransmit,  // a timer of the sender
    kLinkFree,    // a timer of the route's Bottleneck
  };

  Type type;
  DescriptorId from;
  DescriptorId to;
  Route route{};
  SharedString data{};
  std::uint64_t acknowledged = 0;  // of kAck: the bytes since the start of the connection

  std::uint32_t segments() const {
    return static_cast<std::uint32_t>((data.size() + kSegmentBytes - 1) / kSegmentBytes);
  }
};

}  // namespace quorate::whole
