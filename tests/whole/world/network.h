// TCP on one machine, with delays, split segments, a limited window and resets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "tests/whole/world/descriptors.h"

namespace quorate::whole {

// All descriptors are sockets. No call blocks.
class Network {
 public:
  Network(const Scheduler& clock, Descriptors& descriptors, Chance chance, Time latency,
          std::size_t window)
      : clock_(clock),
        descriptors_(descriptors),
        chance_(chance),
        latency_(latency),
        window_(window) {}

  // Port 0 selects a free one. Both fail only if the port has a listener, as with SO_REUSEADDR.
  bool Bind(Descriptor& descriptor, std::uint16_t port);
  bool Listen(Descriptor& descriptor);
  void Connect(Descriptor& descriptor, std::uint16_t port);
  // Returns how many bytes fit into the window.
  std::size_t Send(Descriptor& descriptor, std::string_view bytes);
  // Drops received bytes, which lets the peer send as many more.
  void Consume(Descriptor& descriptor, std::size_t bytes);
  void SendFin(Descriptor& descriptor);
  // Also removes the descriptor.
  void Close(Descriptor& descriptor);

  // Delivers the packets that are due, and returns the arrival time of the next one.
  Time DeliverDue();

 private:
  struct Packet {
    enum class Type : std::uint8_t { kSyn, kSynAck, kData, kFin, kReset };

    Type type;
    DescriptorId from;
    DescriptorId to;
    SharedString data{};
  };

  Time NextArrival();
  void Transmit(Descriptor& from, Packet::Type type, std::string_view data = {});
  void Deliver(const Packet& packet);
  // Returns false if nothing listens on the port.
  bool Admit(DescriptorId client);

  const Scheduler& clock_;
  Descriptors& descriptors_;
  Chance chance_;
  const Time latency_;
  const std::size_t window_;
  std::uint64_t ports_assigned_ = 0;
  SharedMap<std::uint16_t, Descriptor*> listeners_;
  SharedMultimap<Time, Packet> in_flight_;
};

}  // namespace quorate::whole
